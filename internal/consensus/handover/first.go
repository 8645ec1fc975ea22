package handover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

// stopPatience is how long op-node may take to end its open slot.
const stopPatience = 30 * time.Second

// Issued is a Handover, and the peers that cannot join with it because they have not answered.
type Issued struct {
	*Handover
	LeftOut []Reply
}

// HandOver stops the first operator for good, unless check refuses. If it has stopped or joined before, nothing is checked,
// and what it has issued then stays valid.
func (n Node) HandOver(ctx context.Context, clk clock.Clock, check func() error) (*Issued, error) {
	stopped, err := n.Dir.StopRequested()
	if err != nil {
		return nil, err
	}
	if stopped {
		return n.issue(ctx, clk, lacksID)
	}
	if n.Past == Joined { // on new data, which has no request
		if err := n.Dir.RequestStop(); err != nil {
			return nil, err
		}
		return n.issue(ctx, clk, lacksID)
	}
	if err := check(); err != nil {
		return nil, err
	}
	if err := n.Dir.RequestStop(); err != nil {
		return nil, errors.Join(err, n.Dir.Withdraw())
	}
	issued, err := n.issue(ctx, clk, standsBy)
	if err != nil { // so nobody has any blocks
		return nil, errors.Join(fmt.Errorf("%w. This operator has not stopped", err), n.Dir.Withdraw())
	}
	return issued, nil
}

func standsBy(r Reply) bool { return r.Greeting != nil }
func lacksID(r Reply) bool  { return standsBy(r) && r.Greeting.ID == "" }

// issue first has the peers that renew selects draw new IDs.
func (n Node) issue(ctx context.Context, clk clock.Clock, renew func(Reply) bool) (*Issued, error) {
	if err := n.awaitStop(ctx, clk); err != nil {
		return nil, err
	}
	replies, err := n.ask(ctx)
	if err != nil {
		return nil, err
	}
	issued := &Issued{Handover: &Handover{Set: n.Set.ID(), IDs: map[string]string{}}}
	for _, r := range n.void(ctx, replies, renew) {
		if standsBy(r) {
			issued.IDs[nodeIDOf(r.Peer)] = r.Greeting.ID
		} else if !r.RunsSet {
			issued.LeftOut = append(issued.LeftOut, r)
		}
	}
	// The blocks come last. If the stop has ended meanwhile, the IDs may be those of the void that ended it.
	if issued.Blocks, err = n.Dir.Last(); err != nil {
		return nil, err
	}
	if issued.Blocks == nil {
		return nil, errors.New("the stop was withdrawn meanwhile: run hand-over again")
	}
	return issued, issued.Check(n.Set)
}

func (n Node) awaitStop(ctx context.Context, clk clock.Clock) error {
	ctx, cancel := context.WithTimeout(ctx, stopPatience)
	defer cancel()
	for {
		last, err := n.Dir.Last()
		if err != nil || last != nil {
			return err
		}
		if clk.SleepCtx(ctx, PollInterval) == nil {
			continue
		}
		if n.Past == Joined {
			return errors.New("this node is a part of the set, and has not stated its last blocks: start op-node. If the set makes blocks, a late node joins by snapshot fetch")
		}
		return fmt.Errorf("op-node has not stated its last blocks in %s: it has to be of this release, and status has to show every chain as ready", n.Dir)
	}
}

// void has the selected peers void every hand-over so far. It returns the replies, with their new ones.
func (n Node) void(ctx context.Context, replies []Reply, selected func(Reply) bool) []Reply {
	var peers []string
	for _, r := range replies {
		if selected(r) {
			peers = append(peers, r.Peer)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, n.Timeout)
	defer cancel()
	return append(slices.DeleteFunc(slices.Clone(replies), selected), n.Caller.Void(ctx, n.Set, peers)...)
}

// voidAll has all peers that stand by void, and returns what judge says of their replies. It asks beforehand, so that a
// void that cannot succeed does not spoil a hand-over that is under way.
func (n Node) voidAll(ctx context.Context, judge func([]Reply) error) error {
	replies, err := n.ask(ctx)
	if err != nil {
		return err
	}
	if err := judge(replies); err != nil {
		return err
	}
	return judge(n.void(ctx, replies, standsBy))
}

// Abandon lets the first operator sequence alone again, once every peer has voided its hand-overs.
// With override it goes on without those that do not answer, and needs no Permit until op-node's next start.
func (n Node) Abandon(ctx context.Context, override bool) error {
	const wayOn = `finish the switch with hand-over and take-over, and then see "Back to one operator" in docs/adopting.md`
	if n.Past == Joined {
		return errors.New("this node has joined the set: " + wayOn)
	}
	err := n.voidAll(ctx, func(replies []Reply) error {
		if i := slices.IndexFunc(replies, func(r Reply) bool { return r.RunsSet }); i >= 0 {
			return fmt.Errorf("peer %s has joined the set: %s", replies[i].Peer, wayOn)
		}
		if i := slices.IndexFunc(replies, func(r Reply) bool { return r.Err != nil }); i >= 0 && !override {
			return fmt.Errorf("peer %s may have the hand-over, and has not voided it (%w): have it stand by, or add --force if no quorum can ever get a hand-over", replies[i].Peer, replies[i].Err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if override {
		if err := n.Dir.write(overrideFile, struct{}{}); err != nil {
			return err
		}
	}
	return n.Dir.Withdraw()
}
