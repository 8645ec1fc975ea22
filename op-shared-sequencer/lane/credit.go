package lane

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
)

// From protocol version 2 on, a sender earns credit with the gas that it pays for in encrypted bundles, and envelopes that do
// not run use it up. All amounts are gas. They are part of the rules.
const (
	// earnedPerGas is the credit for each gas that a sender's own transactions have used.
	earnedPerGas = 2
	// MaxCredit bounds an account's credit, and MaxAccounts the state that is stored with each slot.
	MaxCredit   = 4 * envelope.MaxGas
	MaxAccounts = 512
	// creditHalfLife is in seconds. Without it, accounts that are long idle would keep their places for ever.
	creditHalfLife = 24 * 60 * 60
	// priceStep is the waste on credit with which its price doubles. Credit can be saved up while gas is cheap, and
	// all of it spent at once would stall the chains.
	priceStep = MaxSlotGas / 2
)

// Account is a sender with credit.
type Account struct {
	Address common.Address
	Credit  uint64
}

func (s *State) account(sender common.Address) (int, bool) {
	return slices.BinarySearchFunc(s.Accounts, sender, func(a Account, b common.Address) int { return a.Address.Cmp(b) })
}

// Credit returns a sender's credit.
func (s *State) Credit(sender common.Address) uint64 {
	if i, ok := s.account(sender); ok {
		return s.Accounts[i].Credit
	}
	return 0
}

// doublings is the binary logarithm of the credit that one gas costs.
func (s *State) doublings() uint64 { return s.CoveredGas / priceStep }

// uncovered returns the part of a sender's declared gas that its credit does not pay for.
func (s *State) uncovered(sender common.Address, gas uint64) uint64 {
	return gas - min(gas, s.Credit(sender)>>s.doublings())
}

// earn rewards the sender of a bundle that ran.
func (st *Step) earn(sender common.Address, paid uint64) {
	if paid > 0 {
		st.setCredit(sender, min(st.Credit(sender)+earnedPerGas*paid, MaxCredit))
	}
}

// charge takes the gas of an envelope that did not run from its sender's credit, and the rest from the allowance.
func (st *Step) charge(e *envelope.Envelope) {
	rest := st.uncovered(e.Sender, e.Gas)
	if covered := e.Gas - rest; covered > 0 {
		st.setCredit(e.Sender, st.Credit(e.Sender)-covered<<st.doublings())
		st.CoveredGas += covered
	}
	st.WastedGas += rest
}

// setCredit has the poorest account make way for a new one, if they are full.
func (st *Step) setCredit(sender common.Address, credit uint64) {
	accounts := slices.Clone(st.Accounts) // earlier states share them
	i, known := st.account(sender)
	if known {
		accounts[i].Credit = credit
		st.setAccounts(accounts)
		return
	}
	if len(accounts) >= MaxAccounts {
		poorest := 0
		for j, a := range accounts {
			if a.Credit < accounts[poorest].Credit {
				poorest = j
			}
		}
		accounts[poorest].Credit = 0
	}
	st.setAccounts(slices.Insert(accounts, i, Account{sender, credit}))
}

// setAccounts keeps those that have credit.
func (s *State) setAccounts(accounts []Account) {
	s.Accounts = slices.DeleteFunc(accounts, func(a Account) bool { return a.Credit == 0 })
	if len(s.Accounts) == 0 {
		s.Accounts = nil // RLP would not omit an empty list
	}
}

// age lets waste and credit fade, after Now has risen by Pace.
func (st *Step) age() {
	forgiven := uint64(st.Pace) * ForgivenGas
	st.WastedGas -= min(st.WastedGas, forgiven)
	st.CoveredGas -= min(st.CoveredGas, forgiven)
	if halvings := st.Now/creditHalfLife - (st.Now-st.Pace)/creditHalfLife; halvings > 0 {
		accounts := slices.Clone(st.Accounts)
		for i := range accounts {
			accounts[i].Credit >>= halvings
		}
		st.setAccounts(accounts)
	}
}
