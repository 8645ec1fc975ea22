// Package lockboxes says whether ether may pass between the chains of a dependency set. It may if they keep their deposits in one
// lockbox on L1. Otherwise bridged ether would be withdrawn from the deposits of the destination's users.
//
// L1's last whole answer about a set stands until the next, also across a restart. Before the first one, ether waits.
package lockboxes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync/atomic"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Why ether is held.
var (
	ErrSeparate = errors.New("the chains of this dependency set have separate lockboxes on L1, so no ether passes between them until they share one")
	ErrUnread   = errors.New("L1 has not yet told this node whether the chains of this dependency set share a lockbox, so no ether passes between them until it has")
)

// Set has those chains of a dependency set that the node hosts.
type Set map[sequence.ChainID]*rollup.Config

// byChain has the lockbox of each chain that was read.
type byChain map[sequence.ChainID]common.Address

// Watch knows the lockboxes of some sets. Hold may be called at any time, and Read by one goroutine.
type Watch struct {
	sets   []Set
	file   string
	known  atomic.Pointer[byChain]
	stored byChain
}

// New makes a watch that knows nothing. It keeps L1's answers in a file.
func New(sets []Set, file string) *Watch {
	alone := func(s Set) bool { return len(s) < 2 }
	w := &Watch{sets: slices.DeleteFunc(slices.Clone(sets), alone), file: file}
	w.known.Store(&byChain{})
	return w
}

// Load recalls what L1 has answered before a restart.
func (w *Watch) Load() error {
	data, err := os.ReadFile(w.file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	var stored byChain
	if err := json.Unmarshal(data, &stored); err != nil {
		return fmt.Errorf("reading %s: %w", w.file, err)
	}
	w.stored = stored
	w.known.Store(&stored)
	return nil
}

// Hold says why no ether may pass between a chain and the others of its set, or nil.
func (w *Watch) Hold(chain sequence.ChainID) error {
	for _, set := range w.sets {
		if set[chain] != nil {
			return w.known.Load().hold(set)
		}
	}
	return nil
}

// HoldsAny says whether the ether of some set is held.
func (w *Watch) HoldsAny() bool {
	return slices.ContainsFunc(w.sets, func(set Set) bool { return w.known.Load().hold(set) != nil })
}

func (known byChain) hold(set Set) error {
	distinct := map[common.Address]bool{}
	for id := range set {
		lockbox, read := known[id]
		if !read {
			return ErrUnread
		}
		distinct[lockbox] = true
	}
	if len(distinct) > 1 {
		return ErrSeparate
	}
	return nil
}

// Read asks L1 about each set, and stores the answers. A set with a portal that has not answered stays as it was.
func (w *Watch) Read(ctx context.Context, l1 ethereum.ContractCaller) error {
	known := byChain{}
	maps.Copy(known, *w.known.Load())
	var failures error
	for _, set := range w.sets {
		read, err := set.read(ctx, l1)
		failures = errors.Join(failures, err)
		maps.Copy(known, read)
	}
	w.known.Store(&known)
	return errors.Join(failures, w.store(known))
}

func (s Set) read(ctx context.Context, l1 ethereum.ContractCaller) (byChain, error) {
	read := byChain{}
	for id, cfg := range s {
		chain, err := games.ReadChain(ctx, l1, cfg)
		if err != nil {
			return nil, fmt.Errorf("reading the lockbox of chain %s: %w", id, err)
		}
		read[id] = chain.Lockbox
	}
	return read, nil
}

func (w *Watch) store(known byChain) error {
	if maps.Equal(known, w.stored) {
		return nil
	}
	data, err := json.Marshal(known)
	if err != nil {
		return err
	}
	if err := durable.Replace(durable.OS{}, w.file, data); err != nil {
		return fmt.Errorf("storing the lockboxes: %w", err)
	}
	w.stored = known
	return nil
}
