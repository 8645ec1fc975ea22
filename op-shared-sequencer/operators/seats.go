package operators

import (
	"cmp"
	"crypto/ed25519"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// maxSeats has room for a registry's active operators, and as many that leave.
const maxSeats = 2 * MaxOperators

// ErrClaim says that a claim's signatures are not those of its operator.
var ErrClaim = errors.New("the claim is not signed with the operator's two keys")

// roster is what a set has taken from its registry, and moves towards.
type roster struct {
	Taken  uint64       // entries
	Seats  []Seat       // ascending by address
	Chains []chainEntry // that have yet to join or leave, ascending
}

// Seat is an operator as the registry names it. Its Power is the one that its bond gives.
type Seat struct {
	Operator
	Node string
	// Granted is the power that the set moves it to. Entries lower it, and only a claim raises it.
	Granted uint64
	// Successor is the key that its bond has moved to, and that takes its place after a claim.
	Successor common.Address `rlp:"optional"`
	// Since is when it took its predecessor's place.
	Since sequence.Slot `rlp:"optional"`
}

type chainEntry struct {
	Chain sequence.ChainID
	In    bool
}

func (r roster) clone() roster { return roster{r.Taken, slices.Clone(r.Seats), slices.Clone(r.Chains)} }

func (r *roster) seat(a common.Address) (int, bool) {
	return slices.BinarySearchFunc(r.Seats, a, func(s Seat, a common.Address) int { return s.Address.Cmp(a) })
}

func (r *roster) dropChain(id sequence.ChainID) {
	r.Chains = slices.DeleteFunc(r.Chains, func(c chainEntry) bool { return c.Chain == id })
}

func (s *Set) hasRegistry() bool { return s.params.Registry != (common.Address{}) }

// changeRegistry forgets the registry before. From protocol version 3 on the operators keep their seats, which may be all
// that makes their nodes peers.
func (s *Set) changeRegistry() {
	seats := s.roster.Seats
	s.roster = roster{}
	if !s.hasBars() {
		s.pace = pace{}
		return
	}
	for _, seat := range seats {
		if now, seated := s.Operator(seat.Address); seated {
			seat.Successor = common.Address{}
			seat.Power = min(seat.Power, now.Power) // the set no longer sees whether that bond stays
			seat.Granted = min(seat.Granted, now.Power)
			s.roster.Seats = append(s.roster.Seats, seat)
		}
	}
}

// Taken is how many of its registry's entries the set has taken.
func (s *Set) Taken() uint64 { return s.roster.Taken }

// Seats returns the operators that have a bond or are on their way out, ascending by address.
func (s *Set) Seats() []Seat { return slices.Clone(s.roster.Seats) }

// Update takes entries and claims at a height, just before Boundary. It does not know whether the registry has these entries:
// voters do. After an error nothing has changed.
func (s *Set) Update(u *Update, height uint64) error {
	if !s.hasRegistry() || u.From != s.roster.Taken {
		return fmt.Errorf("%w: an update from entry %d, and the set has taken %d of registry %s", ErrNotApplicable, u.From, s.roster.Taken, s.params.Registry)
	}
	after := s.Clone()
	for i := range u.Claims {
		c := &u.Claims[i]
		if err := after.CheckClaim(c, height); err != nil {
			return err
		}
		at, _ := after.roster.seat(c.Address)
		seat := &after.roster.Seats[at]
		seat.Granted = seat.Power
	}
	for _, e := range u.Entries {
		after.take(e)
	}
	s.roster = after.roster
	return nil
}

// take counts an entry, and skips it if it is invalid.
func (s *Set) take(e Entry) {
	r, o := &s.roster, e.Operator
	r.Taken++
	if e.Chain != 0 {
		r.dropChain(e.Chain)
		if len(r.Chains) < MaxChains {
			at, _ := slices.BinarySearchFunc(r.Chains, e.Chain, func(c chainEntry, id sequence.ChainID) int { return cmp.Compare(c.Chain, id) })
			r.Chains = slices.Insert(r.Chains, at, chainEntry{e.Chain, o.Power > 0})
		}
		return
	}
	if s.takeSuccession(o) {
		return
	}
	at, known := r.seat(o.Address)
	now, seated := s.Operator(o.Address)
	if s.barred(o.Address) {
		now.Power = 0
	}
	switch {
	case o.Power == 0 && known: // its node stays a peer while it votes
		r.Seats[at].Power, r.Seats[at].Granted = 0, 0
	case o.Power == 0 && seated && len(r.Seats) < maxSeats:
		now.Power = 0
		r.Seats = slices.Insert(r.Seats, at, Seat{Operator: now})
	case o.Power > MaxBondedPower || o.Check() != nil:
	case known:
		was := r.Seats[at]
		if !seated && (was.Name != o.Name || was.ConsensusKey != o.ConsensusKey) {
			was.Granted = 0 // its claim was for others
		}
		r.Seats[at] = Seat{Operator: o, Node: e.Node, Granted: min(was.Granted, o.Power), Successor: was.Successor, Since: was.Since}
	case len(r.Seats) < maxSeats:
		r.Seats = slices.Insert(r.Seats, at, Seat{Operator: o, Node: e.Node, Granted: min(now.Power, o.Power)})
	}
}

// ErrNoClaim says that an operator has been granted all the power of its bond, or has no bond.
var ErrNoClaim = fmt.Errorf("%w: the operator has no power to claim", ErrNotApplicable)

// Claimable returns the key that an operator has to sign a claim with, or says why it cannot claim more power.
func (s *Set) Claimable(operator common.Address) (ConsensusKey, error) {
	at, known := s.roster.seat(operator)
	if !known || s.roster.Seats[at].Granted == s.roster.Seats[at].Power {
		return ConsensusKey{}, ErrNoClaim
	}
	var before Seat
	if seat := s.roster.predecessor(operator); seat != nil {
		before = *seat
	}
	for _, key := range []common.Address{operator, before.Address} {
		if s.barred(key) {
			return ConsensusKey{}, fmt.Errorf("%w: it is barred, since it was removed or voted twice: a quorum has to approve `operators propose readmit %s`", ErrNotApplicable, key)
		}
	}
	if o, seated := s.Operator(operator); seated {
		return o.ConsensusKey, nil
	}
	joiner, others := s.roster.Seats[at].Operator, slices.Clone(s.operators)
	for _, seat := range s.roster.Seats {
		if _, seated := s.indexOf(seat.Address); !seated && seat.Granted > 0 && seat.Address != operator {
			others = append(others, seat.Operator)
		}
	}
	others = slices.DeleteFunc(others, func(o Operator) bool { return o.Address == before.Address && o.ConsensusKey != joiner.ConsensusKey })
	if len(others) >= MaxOperators {
		return ConsensusKey{}, fmt.Errorf("%w: the set has %d operators", ErrLimit, MaxOperators)
	}
	for _, o := range others {
		if o.Name == joiner.Name || o.ConsensusKey == joiner.ConsensusKey {
			return ConsensusKey{}, fmt.Errorf("%w: operator %s (%s) has this name or consensus key: leave, and join with another", ErrNotApplicable, o.Name, o.Address)
		}
	}
	return joiner.ConsensusKey, nil
}

// CheckClaim says whether the block at a height can carry a claim.
func (s *Set) CheckClaim(c *Claim, height uint64) error {
	key, err := s.Claimable(c.Address)
	if err == nil && (c.Height > height || height-c.Height > MaxClaimAge) {
		err = fmt.Errorf("%w: it is of height %d, expected one of the last %d", ErrExpiry, c.Height, MaxClaimAge)
	}
	chainIDAllowed := s.params.Version >= protocol.V3 && len(c.ChainID) <= maxChainIDBytes
	if err == nil && c.ChainID != "" && !chainIDAllowed {
		err = fmt.Errorf("%w: a claim by a remote consensus key needs protocol version 3, and a chain ID of at most %d bytes", ErrNotApplicable, maxChainIDBytes)
	}
	if err == nil {
		digest := crypto.Keccak256Hash(c.message(s.id))
		if signer, _ := c.Signature.recover(digest); signer != c.Address || !ed25519.Verify(key[:], c.consensusMessage(digest), c.Consensus[:]) {
			err = ErrClaim
		}
	}
	if err != nil {
		return fmt.Errorf("claim of %s at height %d: %w", c.Address, height, err)
	}
	return nil
}

// checkApprovable says why approvals cannot make a change. With a registry they only remove and readmit: power takes a bond, and a chain
// its owner's consent.
func (s *Set) checkApprovable(c *Change) error {
	removesOrReadmits := c.Kind == RemoveOperator || c.Kind == LeaveChain || c.Kind == Readmit
	if s.hasRegistry() && !removesOrReadmits {
		return fmt.Errorf("%w: the set follows registry %s on L1: use `op-shared-sequencer registry`", ErrNotApplicable, s.params.Registry)
	}
	return s.checkApplicable(c)
}

// overrule keeps the registry from undoing an approved change at once. A chain returns with its next entry, and an operator
// with its next claim, unless it is barred.
func (s *Set) overrule(c *Change) {
	switch c.Kind {
	case RemoveOperator:
		s.bar(c.Operator.Address, 0)
	case Readmit:
		s.bars[s.barOf(c.Operator.Address)].Lifted = true
	}
	s.roster.dropChain(c.Chain)
}

// dropLeft forgets the seats of those who left at an earlier boundary, and so have cast their last vote.
func (s *Set) dropLeft() {
	s.roster.Seats = slices.DeleteFunc(s.roster.Seats, func(seat Seat) bool {
		_, seated := s.indexOf(seat.Address)
		return seat.Power == 0 && !seated
	})
}

// enact puts a change of the roster in force, unless it has to wait for a later boundary.
func (s *Set) enact(c Change) error {
	if err := s.checkApplicable(&c); err != nil {
		return err
	}
	if err := s.checkLimits(&c, MaxTotalPower); err != nil {
		return err
	}
	s.putInForce(&c)
	return nil
}

// move takes the operators towards their targets by at most that much power, and returns the changes.
func (s *Set) move(targets []Seat, movable uint64) []Change {
	steps := s.steps(targets, movable)
	slices.SortStableFunc(steps, func(a, b Change) int { return cmp.Compare(a.Kind, b.Kind) }) // a newcomer comes before the last operator goes
	var inForce []Change
	for _, c := range steps {
		if s.enact(c) == nil {
			inForce = append(inForce, c)
		}
	}
	return inForce
}

// followRoster moves the set towards its roster by at most that much power, and returns the changes.
func (s *Set) followRoster(movable uint64) []Change {
	s.retireAbsent()
	inForce := s.moveAtPace(s.targets(), movable)
	for _, in := range []bool{true, false} {
		s.roster.Chains = slices.DeleteFunc(s.roster.Chains, func(e chainEntry) bool {
			kind := LeaveChain
			if e.In {
				kind = JoinChain
			}
			if e.In != in {
				return false
			}
			c := Change{Kind: kind, Chain: e.Chain}
			err := s.enact(c)
			if err == nil {
				inForce = append(inForce, c)
			}
			return !errors.Is(err, ErrLimit)
		})
	}
	return inForce
}

// steps returns the changes of power at one boundary. All operators go the same part of their way. Otherwise the one that
// is lowered last, or raised first, could be a quorum for a while.
func (s *Set) steps(seats []Seat, movable uint64) (changes []Change) {
	ways, scales, total := make([]uint64, len(seats)), slices.Repeat([]uint64{1}, len(seats)), uint64(0)
	for i, seat := range seats {
		now, _ := s.Operator(seat.Address)
		ways[i] = max(now.Power, seat.Granted) - min(now.Power, seat.Granted)
		if seat.Granted == 0 && now.Power > 0 && len(s.operators) == 1 {
			ways[i]-- // the last operator stays, and must not use up what its successor needs
		}
		if s.hasBars() { // the pace may leave the set at any step for days, so the largest bond must not get each spare unit
			scales[i] = max(now.Power, seat.Granted, 1)
		}
		total += ways[i]
	}
	if total == 0 {
		return nil
	}
	movable = min(movable, total)
	parts, rest := make([]uint64, len(ways)), movable
	for i, way := range ways {
		hi, lo := bits.Mul64(way, movable)
		parts[i], _ = bits.Div64(hi, lo, total)
		rest -= parts[i]
	}
	for ; rest > 0; rest-- { // fewer than there are seats
		farthest := 0
		for i := range ways {
			hi, lo := bits.Mul64(ways[i]-parts[i], scales[farthest])
			mostHi, mostLo := bits.Mul64(ways[farthest]-parts[farthest], scales[i])
			if hi > mostHi || hi == mostHi && lo > mostLo {
				farthest = i
			}
		}
		parts[farthest]++
	}
	for i, seat := range seats {
		if parts[i] > 0 {
			changes = append(changes, s.step(seat, parts[i]))
		}
	}
	return changes
}

func (s *Set) step(seat Seat, by uint64) Change {
	now, seated := s.Operator(seat.Address)
	switch {
	case !seated:
		seat.Power = by
		return Change{Kind: AddOperator, Operator: seat.Operator}
	case seat.Granted > now.Power:
		return Change{Kind: SetPower, Operator: Operator{Address: seat.Address, Power: now.Power + by}}
	case by < now.Power:
		return Change{Kind: SetPower, Operator: Operator{Address: seat.Address, Power: now.Power - by}}
	}
	return Change{Kind: RemoveOperator, Operator: Operator{Address: seat.Address}}
}

// checkRoster says whether a stored roster is one that a set can have.
func (s *Set) checkRoster() error {
	r := &s.roster
	taken := len(r.Seats) + len(r.Chains)
	if s.hasBars() { // seats may be of the registry before
		taken = len(r.Chains)
	}
	tooLarge := len(r.Seats) > maxSeats || len(r.Chains) > MaxChains
	entriesMiscounted := (!s.hasRegistry() && r.Taken > 0) || r.Taken < uint64(taken)
	if tooLarge || entriesMiscounted {
		return fmt.Errorf("%w set: %d seats and %d chains from %d entries of registry %s", ErrMalformed, len(r.Seats), len(r.Chains), r.Taken, s.params.Registry)
	}
	for i, seat := range r.Seats {
		o := seat.Operator
		o.Power = 1
		early := (seat.Successor != common.Address{} || seat.Since > 0) && !s.hasBars()
		tooMuchPower := seat.Granted > seat.Power || seat.Power > MaxBondedPower
		invalid := o.Check() != nil || early || tooMuchPower
		outOfOrder := i > 0 && r.Seats[i-1].Address.Cmp(seat.Address) >= 0
		if invalid || outOfOrder {
			return fmt.Errorf("%w set: the seat of %s is invalid, or not in order", ErrMalformed, seat.Address)
		}
	}
	for i, c := range r.Chains {
		if c.Chain == 0 || (i > 0 && r.Chains[i-1].Chain >= c.Chain) {
			return fmt.Errorf("%w set: the registry's chains are not ascending", ErrMalformed)
		}
	}
	return nil
}
