package handover

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Client is the RPC of an execution client.
type Client interface {
	Call(ctx context.Context, result any, method string, args ...any) error
}

// Clients are a node's, by chain.
type Clients map[sequence.ChainID]Client

func (c Clients) block(ctx context.Context, chain sequence.ChainID, which any) (Block, error) {
	client := c[chain]
	if client == nil {
		return Block{}, fmt.Errorf("chain %s: this node has no client for it", chain)
	}
	var header *struct {
		Number, Timestamp hexutil.Uint64
		Hash              common.Hash
	}
	if err := client.Call(ctx, &header, "eth_getBlockByNumber", which, false); err != nil {
		return Block{}, fmt.Errorf("chain %s: %w", chain, err)
	}
	if header == nil {
		return Block{}, fmt.Errorf("chain %s: its client has no block %s", chain, which)
	}
	return Block{Number: uint64(header.Number), Hash: header.Hash, Time: uint64(header.Timestamp)}, nil
}

// Heads returns the newest blocks.
func (c Clients) Heads(ctx context.Context) (Blocks, error) {
	heads := Blocks{}
	for chain := range c {
		head, err := c.block(ctx, chain, "latest")
		if err != nil {
			return nil, err
		}
		heads[chain] = head
	}
	return heads, nil
}

// Position is where a client's chain is, seen from a block.
type Position int

const (
	Before Position = iota + 1 // it has no block of that number yet
	At                         // the block is its head
	Beyond                     // it has the block, and later ones
	Apart                      // it has another block of that number
)

// Position compares a chain with a block.
func (c Clients) Position(ctx context.Context, chain sequence.ChainID, b Block) (Position, error) {
	head, err := c.block(ctx, chain, "latest")
	switch {
	case err != nil:
		return 0, err
	case head.Hash == b.Hash:
		return At, nil
	case head.Number < b.Number:
		return Before, nil
	}
	own, err := c.block(ctx, chain, hexutil.Uint64(b.Number))
	switch {
	case err != nil:
		return 0, err
	case own.Hash != b.Hash:
		return Apart, nil
	}
	return Beyond, nil
}

// ErrNoPeerJoined is among the errors of Awaited and Standby.Join.
var ErrNoPeerJoined = errors.New("and no peer has joined the set")

// Awaited says why a node with these clients may not join the set yet. It returns nil if it may.
//
// A chain that has gone on, after the last block or on L1 in its place, is the set's if a peer has joined.
// Otherwise the first operator may have made those blocks, after an override.
func (c Clients) Awaited(ctx context.Context, h *Handover, peerHasJoined func() bool) error {
	var goneOn string
	for _, chain := range h.Blocks.Chains() {
		last := h.Blocks[chain]
		at, err := c.Position(ctx, chain, last)
		if err != nil {
			return err
		}
		switch at {
		case Before:
			return fmt.Errorf("chain %s: block %d has not arrived yet, by gossip or in a batch. If a reorg of L1 has removed it, %s", chain, last.Number, handOverAgain)
		case Beyond:
			goneOn = fmt.Sprintf("chain %s has gone on after block %d", chain, last.Number)
		case Apart:
			if err := c.checkReplaced(ctx, chain, last); err != nil {
				return err
			}
			goneOn = fmt.Sprintf("chain %s has another block %d on L1", chain, last.Number)
		}
	}
	if goneOn != "" && !peerHasJoined() {
		return fmt.Errorf("%s, %w: %s", goneOn, ErrNoPeerJoined, handOverAgain)
	}
	return nil
}

// checkReplaced returns nil if the client has derived its block of that number from L1.
func (c Clients) checkReplaced(ctx context.Context, chain sequence.ChainID, last Block) error {
	safe, err := c.block(ctx, chain, "safe")
	if err != nil || safe.Number >= last.Number {
		return err
	}
	return fmt.Errorf("chain %s: its client has another block %d than %s, and waits until L1 has one of them", chain, last.Number, last.Hash)
}
