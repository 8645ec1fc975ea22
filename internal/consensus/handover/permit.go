package handover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Permit is what the first operator needs after each start with the set's settings, before it sequences. Its data may be
// a copy from before a hand-over, so only its peers can tell that the set has not begun, and make sure that it cannot.
//
// It is never stored, because a copy would have it too. It is not for concurrent use.
type Permit struct {
	node    Node
	own     common.Address
	granted bool
}

// NewPermit makes one that is not granted yet. own is the first operator's address in the set.
func NewPermit(n Node, own common.Address) (*Permit, error) {
	return &Permit{node: n, own: own}, n.Dir.remove(overrideFile)
}

// obtain asks the peers, until it has once succeeded. Its errors name no address, as everybody can read the status.
func (p *Permit) obtain(ctx context.Context) error {
	if p.granted {
		return nil
	}
	override, err := read[struct{}](p.node.Dir, overrideFile)
	if override == nil && err == nil {
		err = p.node.voidAll(ctx, p.judge)
	}
	p.granted = err == nil
	return err
}

// refusal is an answer of the peers, and no failure of this node.
type refusal struct{ error }

func (p *Permit) judge(replies []Reply) error {
	if SetRuns(replies) {
		return refusal{errors.New("a peer has joined the set, so it must not sequence alone. Run op-shared-sequencer take-over here, with what hand-over has printed")}
	}
	var total, ofOthers, answered uint64
	for _, o := range p.node.Set.Operators {
		total += o.Power
		if o.Address == p.own {
			continue
		}
		ofOthers += o.Power
		if slices.ContainsFunc(replies, func(r Reply) bool { return isOf(r, o) }) {
			answered += o.Power
		}
	}
	// Where the others have no third, they are no quorum either. It then takes them all.
	needed := min(total/3+1, ofOthers)
	if answered >= needed {
		return nil
	}
	return refusal{fmt.Errorf("its set may have taken the chains over. Other operators with a voting power of %d have to stand by and answer, and %d do: start their nodes. "+
		"Only if no quorum can ever get a hand-over, override this with op-shared-sequencer hand-over --abandon --force", needed, answered)}
}

func isOf(r Reply, o operators.Operator) bool {
	return standsBy(r) && r.Greeting.Operator == o.Address && r.Greeting.ConsensusKey == o.ConsensusKey
}
