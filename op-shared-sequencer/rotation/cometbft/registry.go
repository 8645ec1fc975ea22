package cometbft

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Registry is this node's view of the set's registry on L1. No call waits for L1, and only votes depend on the answers: a
// replay reads the entries from the blocks.
type Registry interface {
	// Follow names the registry, zero for none, and how many of its entries the set has taken.
	Follow(registry common.Address, taken uint64)
	// Final returns the next entries that are in a final L1 block, and how many of them other operators have had the time to see.
	Final(registry common.Address, taken uint64) (entries []operators.Entry, settled int)
}

type noRegistry struct{}

func (noRegistry) Follow(common.Address, uint64)                         {}
func (noRegistry) Final(common.Address, uint64) ([]operators.Entry, int) { return nil, 0 }

// claimSeat asks for the power of this operator's bond, if it could use it now.
func (a *app) claimSeat(s *agreed.State) {
	if _, err := a.keys.Subblocks(); err != nil || a.phase() != voting {
		return
	}
	key, err := s.Set.Claimable(a.keys.Operator)
	if err != nil || agreed.VoterOf(key) != a.keys.Self {
		return
	}
	ready := a.machine.Ready()
	if slices.ContainsFunc(a.part.Ready(), func(id sequence.ChainID) bool { return !slices.Contains(ready, id) }) {
		return
	}
	c, err := a.keys.SignClaim(s.Height)
	if err == nil {
		err = s.Set.CheckClaim(&c, s.Height+1) // earlier releases hang up on a form that they do not know
	}
	if err == nil {
		err = a.governance.Claim(c)
	}
	if err != nil {
		a.cfg.Log.Warn("Claim for this operator's seat cannot be sent", "err", err)
	}
}

// Registry returns how far the set follows its registry, except for what only L1 knows.
func (r *Rotation) Registry() *client.Registry {
	set := r.app.current().Set
	out := &client.Registry{Address: set.Params().Registry, Entries: hexutil.Uint64(set.Taken()), Seats: []client.Seat{}}
	if c := r.app.certificates.Standing(); c != nil && c.Standing.Registry == out.Address {
		out.Certified = c
	}
	for _, seat := range set.Seats() {
		o, _ := set.Operator(seat.Address)
		out.Seats = append(out.Seats, client.Seat{
			Name: cmp.Or(o.Name, seat.Name), Address: seat.Address, Node: seat.Node,
			Bonded: hexutil.Uint64(seat.Power), Power: hexutil.Uint64(o.Power), Waits: waits(set, seat, o.Power),
		})
	}
	return out
}

// waits says why an operator does not have the power of its bond.
func waits(set *operators.Set, seat operators.Seat, power uint64) string {
	switch key, err := set.Claimable(seat.Address); {
	case power == seat.Power:
		return ""
	case err == nil:
		return fmt.Sprintf("its node has to catch up on all chains, with its operator key and the consensus key %s", key)
	case !errors.Is(err, operators.ErrNoClaim):
		return err.Error()
	case seat.Successor != (common.Address{}):
		return fmt.Sprintf("its bond has moved to %s", seat.Successor)
	case seat.Power == 0 && len(set.Operators()) == 1:
		return "it is the last operator"
	}
	if set.Params().Version >= protocol.V3 {
		return "less than a third of the set changes hands in up to two days, and nobody is raised to a third of it: the others may have to bond first"
	}
	return "each slot moves a third of the set's power at most"
}
