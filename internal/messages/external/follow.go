// Package external follows the chains of the dependency set that somebody else sequences. It keeps their message
// history, and tells the executor how far each has reached the operator's safety level.
package external

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/jsonrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	poll = 250 * time.Millisecond
	// patience is how long a chain may be unreadable before that is reported: reorgs and restarts pass sooner.
	patience = 30 * time.Second
)

// Client is the execution client that op-node keeps on an external chain. op-node sets its labels, so its safe block
// is the cross-safe one.
type Client interface {
	history.Client
	Call(ctx context.Context, result any, method string, args ...any) error
	Close()
}

// Follower follows one external chain.
type Follower struct {
	Chain sequence.ChainID
	Level eth.BlockLabel
	// Settle is how much later than this operator the others may see a block at the level.
	Settle  time.Duration
	Dial    func(ctx context.Context) (Client, error)
	History *history.History
	// SetView is the executor's.
	SetView func(sequence.ChainID, executor.View)
	// Trouble receives why the chain's messages cannot be executed, in words for everybody. Empty: they can.
	Trouble func(why string)
	Log     log.Logger

	client   Client
	settled  uint64
	settling []sighting // oldest first
	failing  time.Time  // since when; zero if the last look worked
	reported time.Time
}

// sighting is when a block was first seen at the level.
type sighting struct {
	number uint64
	at     time.Time
}

// Run follows the chain until ctx ends.
func (f *Follower) Run(ctx context.Context) {
	for ctx.Err() == nil {
		f.look(ctx)
		select {
		case <-ctx.Done():
		case <-time.After(poll):
		}
	}
	if f.client != nil {
		f.client.Close()
	}
}

func (f *Follower) look(ctx context.Context) {
	reached, err := f.read(ctx)
	now := time.Now()
	if err == nil {
		f.failing = time.Time{}
		f.Trouble("")
		f.SetView(f.Chain, executor.View{Reached: reached, Settled: f.settle(reached.Number, now)})
		return
	}
	f.SetView(f.Chain, executor.View{}) // a reorg would go unnoticed
	if f.failing.IsZero() {
		f.failing = now
		f.reported = now
	}
	if now.Sub(f.reported) >= patience && ctx.Err() == nil {
		f.reported = now
		f.Log.Warn("Messages of an external chain are refused", "chain", f.Chain, "since", f.failing, "err", err)
		f.Trouble(reason(err))
	}
}

// ErrNoLevel says that a client has answered, and has no block with a label.
var ErrNoLevel = errors.New("its client has no block at the safety level")

func reason(err error) string {
	switch {
	case errors.Is(err, engine.ErrUnavailable):
		return "its client does not answer"
	case errors.Is(err, ErrNoLevel):
		return ErrNoLevel.Error()
	}
	return "its blocks cannot be read, and op-node's log says why"
}

// read brings the history to the chain's unsafe head, and returns the newest block at the level. The history does not
// end at the level, because a safe head may fall back far, and the blocks above it would have to be read again.
func (f *Follower) read(ctx context.Context) (eth.BlockID, error) {
	if f.client == nil {
		dialing, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		client, err := f.Dial(dialing)
		if err != nil {
			return eth.BlockID{}, err
		}
		f.client = client
	}
	if f.Level == eth.Unsafe {
		head, err := f.History.Follow(ctx, f.Chain, f.client)
		return head.ID(), err
	}
	reached, unknown := Labeled(ctx, f.client, f.Level) // first, so that the history has it
	if _, err := f.History.Follow(ctx, f.Chain, f.client); err != nil {
		return eth.BlockID{}, err
	}
	return reached, unknown
}

// Labeled returns a client's safe or finalized block.
func Labeled(ctx context.Context, client Client, label eth.BlockLabel) (eth.BlockID, error) {
	var b *struct {
		Hash   common.Hash
		Number hexutil.Uint64
	}
	err := client.Call(ctx, &b, "eth_getBlockByNumber", label, false)
	if err != nil && !jsonrpc.NoSuchBlock(err) {
		return eth.BlockID{}, fmt.Errorf("reading the %s block: %w", label, err)
	}
	if b == nil {
		return eth.BlockID{}, ErrNoLevel
	}
	return eth.BlockID{Hash: b.Hash, Number: uint64(b.Number)}, nil
}

// settle notes the newest block at the level, and returns the newest one that has been there for Settle.
func (f *Follower) settle(reached uint64, now time.Time) uint64 {
	f.settled = min(f.settled, reached)
	for len(f.settling) > 0 && f.settling[len(f.settling)-1].number > reached {
		f.settling = f.settling[:len(f.settling)-1]
	}
	if len(f.settling) == 0 || f.settling[len(f.settling)-1].number < reached {
		f.settling = append(f.settling, sighting{reached, now})
	}
	for len(f.settling) > 0 && now.Sub(f.settling[0].at) >= f.Settle {
		f.settled = f.settling[0].number
		f.settling = f.settling[1:]
	}
	return f.settled
}
