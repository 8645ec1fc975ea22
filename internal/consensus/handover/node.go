package handover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Caller reaches a node's peers. Identity does so at their consensus ports.
type Caller interface {
	NodeID() string
	Ask(ctx context.Context, set *operators.Genesis, peers []string) []Reply
	Void(ctx context.Context, set *operators.Genesis, peers []string) []Reply
}

// Node is a node of a set that takes running chains over, as its op-node or a command finds it.
type Node struct {
	Dir  Dir
	Past Past
	Set  *operators.Genesis
	// First is the first operator's node ID.
	First string
	// Follower: it has no vote, and nobody dials it.
	Follower bool

	Caller Caller
	// Peers returns those that it dials.
	Peers func() ([]string, error)
	// Timeout bounds each question to them.
	Timeout time.Duration
}

// IsFirst says whether it has the first operator's node key.
func (n Node) IsFirst() bool { return n.Caller.NodeID() == n.First }

// Sequences says whether it makes the blocks until the hand-over. The ledger counts too: with the settings alone, a first
// operator that had lost its disk would fork the chains.
func (n Node) Sequences() bool { return n.IsFirst() && n.Past == SequencedAlone }

func nodeIDOf(peer string) string {
	id, _, _ := strings.Cut(peer, "@")
	return id
}

func (n Node) ask(ctx context.Context) ([]Reply, error) {
	peers, err := n.Peers()
	if err != nil {
		return nil, err
	}
	peers = slices.DeleteFunc(slices.Clone(peers), func(peer string) bool { return nodeIDOf(peer) == n.Caller.NodeID() })
	ctx, cancel := context.WithTimeout(ctx, n.Timeout)
	defer cancel()
	return n.Caller.Ask(ctx, n.Set, peers), nil
}

// peerHasJoined is false if that is not known.
func (n Node) peerHasJoined(ctx context.Context) bool {
	replies, err := n.ask(ctx)
	return err == nil && SetRuns(replies)
}

// TakeOver gives the node the blocks at which it is to join the set.
func (n Node) TakeOver(ctx context.Context, h *Handover) error {
	if n.Sequences() {
		if err := n.stopFor(ctx, h); err != nil {
			return err
		}
	}
	if err := n.checkValid(h); err != nil {
		return err
	}
	return n.Dir.Receive(h)
}

// stopFor checks that the first operator has stopped after these blocks. Once a peer has joined, it stops for any: on a
// restored copy it has forgotten the stop, and lacks the blocks.
func (n Node) stopFor(ctx context.Context, h *Handover) error {
	last, err := n.Dir.Last()
	if err != nil || maps.Equal(last, h.Blocks) {
		return err
	}
	if !n.peerHasJoined(ctx) {
		return errNotStopped
	}
	stopped, err := n.Dir.StopRequested()
	if err != nil || stopped {
		return err
	}
	return n.Dir.RequestStop()
}

const handOverAgain = "have the first operator run hand-over again, and run take-over with its new output"

var (
	errNotStopped = errors.New("this operator has not stopped after these blocks: run hand-over again, and give the others only its new output")
	errVoid       = errors.New("this hand-over is void, as the first operator has abandoned it or has started anew: " + handOverAgain)
	errLeftOut    = errors.New("this node did not answer when the hand-over was made: while it stands by, " + handOverAgain)
)

// checkValid says why the node may never join with a hand-over.
func (n Node) checkValid(h *Handover) error {
	if err := h.Check(n.Set); err != nil {
		return fmt.Errorf("the hand-over does not fit: %w", err)
	}
	if n.Sequences() {
		stopped, err := n.Dir.StopRequested()
		if err != nil || stopped {
			return err
		}
		return errNotStopped
	}
	if n.IsFirst() || n.Follower { // no void counts on them
		return nil
	}
	expected, err := n.Dir.expectedID()
	if err != nil {
		return err
	}
	id, named := h.IDs[n.Caller.NodeID()]
	switch {
	case h.IDs != nil && !named:
		return errLeftOut
	case id != expected:
		return errVoid
	}
	return nil
}
