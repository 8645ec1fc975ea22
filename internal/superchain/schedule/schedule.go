// Package schedule decides what happens to a chain's stored blocks when the time of a fork changes.
//
// A node records the schedule under which it derives. A new schedule is either a correction or a mistake, and only blocks
// can tell which: the first block of most forks has upgrade transactions, which no user can send. So a node compares the
// new schedule with its own blocks and with those that its set has agreed on. The package does no I/O but for the record.
//
// The node compares the first block of each changed fork, unless it has no record:
//
//   - It has not reached that block, or the block fits the new schedule. It continues. If its client has other data than before,
//     it drops the safe heads and verified results that the client does not confirm, and makes them again.
//   - The block does not fit, and the set's agreed block does. It derives that block and all later ones again, and verifies the
//     dependency set's messages again.
//   - In any other case, such as a mistyped time or a client that has lost the block, it stops the chain and keeps its blocks.
package schedule

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-core/forks"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
)

// Schedule has the timestamp of the first block of each fork that a chain has or will have.
type Schedule map[forks.Name]uint64

var (
	known = slices.Concat(forks.From(forks.Regolith), forks.AllOpt)
	// upgrading are the forks whose first block has upgrade transactions.
	upgrading = []forks.Name{forks.Ecotone, forks.Fjord, forks.Isthmus, forks.Jovian, forks.Karst, forks.Lagoon}
)

// Of returns the schedule of a rollup config. Times that activate a fork in the same block give the same schedule.
func Of(r *rollup.Config) Schedule {
	s := Schedule{}
	for _, fork := range known {
		if at := r.ActivationTime(fork); at != nil && *at < upgrades.Never-r.BlockTime {
			since := max(*at, r.Genesis.L2Time) - r.Genesis.L2Time
			s[fork] = r.Genesis.L2Time + (since+r.BlockTime-1)/r.BlockTime*r.BlockTime
		}
	}
	return s
}

// Upgrades returns the forks that put upgrade transactions into a block after the genesis.
func (s Schedule) Upgrades(genesis uint64) Schedule {
	out := Schedule{}
	for _, fork := range upgrading {
		if s[fork] > genesis {
			out[fork] = s[fork]
		}
	}
	return out
}

// kindAt is the kind that a schedule gives the block of a timestamp.
func (s Schedule) kindAt(genesis, time uint64) Kind {
	for _, at := range s.Upgrades(genesis) {
		if at == time {
			return Upgrade
		}
	}
	return Plain
}

func (s Schedule) when(fork forks.Name) string {
	if at, ok := s[fork]; ok {
		return upgrades.When(at)
	}
	return upgrades.Unset
}

// Kind is what a block shows of the schedule under which it was made.
type Kind uint8

const (
	Absent  Kind = iota // there is no such block
	Plain               // it has no upgrade transactions
	Upgrade             // it has some
)

// KindOf takes a block's transactions, or only its deposits.
func KindOf[Tx ~[]byte](txs []Tx) Kind {
	for _, raw := range txs[min(1, len(txs)):] { // the first has L1's attributes
		var tx types.Transaction
		if tx.UnmarshalBinary(raw) != nil || !tx.IsDepositTx() {
			break
		}
		if from, err := types.Sender(types.NewLondonSigner(common.Big1), &tx); err == nil && SendsUpgrades(from) {
			return Upgrade
		}
	}
	return Plain
}

// SendsUpgrades says whether an account is one of those that upgrade proxies at a fork. Nobody has their keys.
func SendsUpgrades(from common.Address) bool {
	return from == common.Address{} || from == derive.L1InfoDepositerAddress
}

// Change is a block that begins a fork in only one of two schedules.
type Change struct {
	// Time is the block's timestamp.
	Time uint64
	// Was and Is are its kinds in the recorded schedule and in the new one. If they are equal, it shows nothing.
	Was, Is Kind
	// Text names the fork and its two times.
	Text string
}

// Changes compares a recorded schedule with a new one. The oldest block comes first.
func Changes(was, is Schedule, genesis uint64) (out []Change) {
	for _, fork := range known {
		if was.when(fork) == is.when(fork) {
			continue
		}
		text := fmt.Sprintf("the time of %s was %s, and is now %s", fork, was.when(fork), is.when(fork))
		for _, s := range []Schedule{was, is} {
			if at, ok := s[fork]; ok {
				out = append(out, Change{at, was.kindAt(genesis, at), is.kindAt(genesis, at), text})
			}
		}
	}
	slices.SortStableFunc(out, func(a, b Change) int { return cmp.Compare(a.Time, b.Time) })
	return out
}

// Evidence has the blocks that exist at a change.
type Evidence struct {
	Change
	// Client is the execution client's block.
	Client Kind
	// Ledger is the block that the ledger would give a client that lacks it.
	Ledger Kind
	// Agreed is the block that the set has agreed on, on the parent of the client's.
	Agreed Kind
	// Derived says that the node has safe heads or verified results from this block on.
	Derived bool
}

// Verdict is what a node does with a chain under a new schedule.
type Verdict uint8

const (
	// Keep: no stored block is against the new schedule.
	Keep Verdict = iota
	// DeriveAgain: the set's agreed block contradicts the client's, as the new schedule does. That block and all later ones go.
	DeriveAgain
	// Stop: the new schedule may be a mistake, so the chain neither loses blocks nor gets any.
	Stop
)

// Decide takes the evidence at each change, the oldest first. Unless the verdict is Keep, it returns the change that decides.
func Decide(all []Evidence) (Verdict, Change) {
	for _, e := range all {
		fits := func(block Kind) bool { return block == Absent || block == e.Is && block != e.Was }
		setConfirms := e.Agreed != Absent && fits(e.Agreed)
		switch {
		case e.Derived && e.Client == Absent && e.Ledger == Absent: // the client may have rewound for a mistyped time
			return Stop, e.Change
		case fits(e.Client) && fits(e.Ledger):
		case fits(e.Ledger) && setConfirms:
			return DeriveAgain, e.Change
		default:
			return Stop, e.Change
		}
	}
	return Keep, Change{}
}
