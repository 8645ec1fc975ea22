package handover

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// ErrNoHandover is among the errors of Join.
var ErrNoHandover = errors.New("it has no hand-over yet: run op-shared-sequencer take-over with the first operator's")

// Standby decides, for one process of a node, between joining and voiding. The zero value has not decided.
type Standby struct {
	mu    sync.Mutex
	joins *Handover
}

// Join decides to join the set, or says what the node waits for. The caller then stops the node, and calls Dir.Begin.
func (s *Standby) Join(ctx context.Context, n Node, clients Clients) error {
	h, err := n.Dir.Received()
	if err != nil {
		return err
	}
	if h == nil {
		return ErrNoHandover
	}
	if err := n.checkValid(h); err != nil {
		return err
	}
	peerHasJoined := sync.OnceValue(func() bool { return n.peerHasJoined(ctx) })
	if err := clients.Awaited(ctx, h, peerHasJoined); err != nil {
		return err
	}
	if n.Follower && !peerHasJoined() { // nobody has told it whether the hand-over is void
		return fmt.Errorf("a follower joins after the operators, %w", ErrNoPeerJoined)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := n.checkValid(h); err != nil { // it may have voided meanwhile
		return err
	}
	s.joins = h
	return nil
}

// Joins returns the Handover with which the node has decided to join, or nil.
func (s *Standby) Joins() *Handover {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.joins
}

// Answer completes a greeting with the node's state. If the caller has asked for a void, that is on the disk before.
func (s *Standby) Answer(n Node, q Question, g Greeting) (Greeting, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.joins != nil {
		g.Joins = true
		return g, nil
	}
	if q.Void && q.Caller != n.First {
		return Greeting{Problem: fmt.Sprintf("its first operator is node %s", n.First)}, nil
	}
	if q.Void {
		if err := n.Dir.drawID(); err != nil {
			return Greeting{}, err
		}
	}
	id, idErr := n.Dir.expectedID()
	received, receivedErr := n.Dir.Received()
	g.Voids, g.ID, g.Received = true, id, received != nil
	return g, errors.Join(idErr, receivedErr)
}
