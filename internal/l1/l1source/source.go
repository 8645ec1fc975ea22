// Package l1source is L1 as the virtual nodes see it. When L1 is away or behind, they get the headers that it had when it
// was last seen, also after a restart. To them its head then stands still, which costs no block within the sequencer drift.
// Only a block that L1 has replaced makes them reset.
package l1source

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/singleflight"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/event"
	"github.com/ethereum/go-ethereum/log"

	optypes "github.com/ethereum-optimism/optimism/op-core/types"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/sources"
)

// Endpoints is what is known of the endpoints behind the client; *endpoints.L1 in production.
type Endpoints interface {
	// Answers says whether an endpoint answered when it was last checked.
	Answers(ctx context.Context) bool
	// Head is that endpoint's head, or nil.
	Head() *types.Header
	// Heads tells that Head may have changed.
	Heads() <-chan struct{}
}

// Source is shared by all chains.
type Source struct {
	*sources.L1Client
	endpoints Endpoints
	memory    *memory
	fetching  singleflight.Group

	mu        sync.Mutex
	announced *types.Header
	changed   chan struct{} // closed when another head is announced
}

// Open reads what the file has of L1. Without a path, nothing outlasts the process.
func Open(client *sources.L1Client, endpoints Endpoints, path string, l log.Logger) *Source {
	return &Source{L1Client: client, endpoints: endpoints, memory: openMemory(path, l), changed: make(chan struct{})}
}

// Run announces L1's heads until ctx ends.
func (s *Source) Run(ctx context.Context) {
	s.endpoints.Answers(ctx)
	var noted *types.Header // it may be an orphan by now
	for ctx.Err() == nil {
		if head := s.endpoints.Head(); head != nil && head != noted {
			noted = head
			s.memory.canonical(head)
		}
		if head := s.memory.newest(); head != nil && s.announce(head) {
			s.memory.sync()
		}
		select {
		case <-s.endpoints.Heads():
		case <-ctx.Done():
		}
	}
}

func (s *Source) announce(head *types.Header) (news bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.announced == head {
		return false
	}
	s.announced = head
	close(s.changed)
	s.changed = make(chan struct{})
	return true
}

// Newest is the highest header that L1 is known to have had, nil if there is none. It does not ask L1.
func (s *Source) Newest() *types.Header { return s.memory.newest() }

// Known is the header of a recent canonical block, or nil. It does not ask L1.
func (s *Source) Known(hash common.Hash) *types.Header { return s.memory.byHash(hash) }

// SubscribeNewHead begins with the present head. A slow reader misses heads, as it does when it polls.
func (s *Source) SubscribeNewHead(_ context.Context, heads chan<- *types.Header) (ethereum.Subscription, error) {
	return event.NewSubscription(func(quit <-chan struct{}) error {
		for {
			s.mu.Lock()
			head, changed := s.announced, s.changed
			s.mu.Unlock()
			if head != nil {
				select {
				case heads <- head:
				case <-quit:
					return nil
				}
			}
			select {
			case <-changed:
			case <-quit:
				return nil
			}
		}
	}), nil
}

func refOf(h *types.Header) eth.L1BlockRef { return eth.InfoToL1BlockRef(eth.HeaderBlockInfo(h)) }

// L1BlockRefByLabel never goes back to an earlier head of the same branch.
func (s *Source) L1BlockRefByLabel(ctx context.Context, label eth.BlockLabel) (eth.L1BlockRef, error) {
	if label != eth.Unsafe {
		return s.L1Client.L1BlockRefByLabel(ctx, label)
	}
	var err error
	if s.memory.newest() == nil || s.endpoints.Answers(ctx) {
		var head *types.Header
		if head, err = s.HeaderByLabel(ctx, label); err == nil {
			s.memory.canonical(head)
		}
	}
	if head := s.memory.newest(); head != nil {
		return refOf(head), nil
	}
	return eth.L1BlockRef{}, fmt.Errorf("reading L1's head: %w", err)
}

// L1BlockRefByNumber prefers L1's answer to what is known.
func (s *Source) L1BlockRefByNumber(ctx context.Context, number uint64) (eth.L1BlockRef, error) {
	if known := s.memory.at(number); known != nil && !s.endpoints.Answers(ctx) {
		return refOf(known), nil
	}
	header, err := s.HeaderByNumber(ctx, number)
	if err == nil {
		s.memory.canonical(header)
		return refOf(header), nil
	}
	if errors.Is(err, ethereum.NotFound) && s.memory.at(number) != nil {
		// Its head tells a node that is behind from a reorg to a shorter branch.
		_, _ = s.L1BlockRefByLabel(ctx, eth.Unsafe)
	}
	if known := s.memory.at(number); known != nil {
		return refOf(known), nil
	}
	return eth.L1BlockRef{}, fmt.Errorf("reading L1 block %d: %w", number, err)
}

func (s *Source) L1BlockRefByHash(ctx context.Context, hash common.Hash) (eth.L1BlockRef, error) {
	info, err := s.InfoByHash(ctx, hash)
	if err != nil {
		return eth.L1BlockRef{}, fmt.Errorf("reading L1 block %s: %w", hash, err)
	}
	return eth.InfoToL1BlockRef(info), nil
}

func (s *Source) InfoByHash(ctx context.Context, hash common.Hash) (eth.BlockInfo, error) {
	header := s.memory.byHash(hash)
	if header == nil {
		var err error
		if header, err = s.HeaderByHash(ctx, hash); err != nil {
			return nil, err
		}
		s.memory.ancestor(header)
	}
	return eth.HeaderBlockInfoTrusted(hash, header), nil
}

// FetchReceipts downloads a block once for all chains. They ask at the same moment, before the client's cache has it.
func (s *Source) FetchReceipts(ctx context.Context, hash common.Hash) (eth.BlockInfo, optypes.Receipts, error) {
	type block struct {
		info     eth.BlockInfo
		receipts optypes.Receipts
	}
	var own bool
	select {
	case res := <-s.fetching.DoChan(hash.Hex(), func() (any, error) {
		own = true
		info, receipts, err := s.L1Client.FetchReceipts(ctx, hash)
		return block{info, receipts}, err
	}):
		if b := res.Val.(block); res.Err == nil || own { // another's error may be that of its context
			return b.info, b.receipts, res.Err
		}
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	return s.L1Client.FetchReceipts(ctx, hash)
}

// ReadStorageAt gives the last value that it read if L1 gives none. A node reads only its chain's gossip signer with it, does
// not start without one, and keeps the old one when it cannot read it again.
func (s *Source) ReadStorageAt(ctx context.Context, address common.Address, slot, block common.Hash) (common.Hash, error) {
	at := place{address, slot}
	last, known := s.memory.load(at)
	if known && !s.endpoints.Answers(ctx) {
		return last, nil
	}
	value, err := s.L1Client.ReadStorageAt(ctx, address, slot, block)
	if err == nil {
		s.memory.store(at, value)
	} else if known {
		return last, nil
	}
	return value, err
}

// CloseFile is called when nobody uses the source any more.
func (s *Source) CloseFile() error { return s.memory.close() }

// Close does nothing: a virtual node that stops must not close what the others use.
func (s *Source) Close() {}
