package sequencer

import (
	"cmp"
	"context"
	"fmt"
	"math/rand"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
)

// weight is how many real transactions one of a backlog stands for.
const weight = 25

// txCosts are the microseconds that a real transaction takes in each stage.
type txCosts struct{ fill, run, seal, insert int }

// The kinds of load. The real workload's are as measured on our op-geth.
var (
	realLoad    = txCosts{fill: 157, run: 119, seal: 50, insert: 49}
	computeLoad = txCosts{fill: 400, run: 390, seal: 4, insert: 4}
	storageLoad = txCosts{fill: 150, run: 130, seal: 220, insert: 90}
	// An unpatched client runs each transaction again, when op-node has read its state ahead.
	unpatchedLoad = txCosts{fill: 150, run: 130, seal: 600, insert: 500}
)

var (
	backlogTxs    = enginefake.NewTxs()
	backlogSigned sync.Map
)

func backlogTx(chain chainID, nonce int) []byte {
	key := [2]int{int(chain), nonce}
	raw, ok := backlogSigned.Load(key)
	if !ok {
		// As many bytes as the real ones, and about the gas of transfers.
		list := types.AccessList{{StorageKeys: make([]common.Hash, weight*192/33)}}
		raw = enginefake.Sign(accounts[8], chain, &types.DynamicFeeTx{Nonce: uint64(nonce), To: &common.Address{7}, AccessList: list})
		backlogSigned.Store(key, raw)
	}
	return raw.([]byte)
}

// waitingEngine waits instead of computing, and has a mempool that never empties.
type waitingEngine struct {
	engine.Engine
	// costs are those of the transactions in a slot's block. nil: the mempool is empty.
	costs func(slot uint64) *txCosts
	// slowness is the percentage of those costs that this engine takes.
	slowness int
	// hiccup is by how much the fill of every fifth block answers late.
	hiccup time.Duration
	// stall is how much longer every seventh block takes to seal, and again to store, as when the client collects garbage.
	stall time.Duration
	// outage is how much longer one block takes to store, early in the load.
	outage time.Duration
	// admits is how much longer every block takes to open, as behind a flood of requests.
	admits time.Duration
	// stuck: its mempool never reaches a block's parent.
	stuck bool
	// collects: it works at less than half its speed in three of eight seconds, as op-geth does while it marks a large heap on one core.
	collects bool
	// lookup is how long a fill takes before its first transaction, as for a large mempool at an unpatched client.
	lookup time.Duration
	// chores is for how long other work holds it up in each slot, such as admitting transactions.
	chores time.Duration
	// noTargets: it knows only a fill's time, as the op-geth of v0.1.4.
	noTargets bool
	inserts   sync.Map // their times, by block hash
}

func pause(ctx context.Context, d time.Duration) error {
	if err := clock.SystemClock.SleepCtx(ctx, d); err != nil {
		return fmt.Errorf("%w: %w", engine.ErrSessionClosed, err)
	}
	return nil
}

func (e *waitingEngine) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (engine.Session, error) {
	s, err := e.Engine.Open(ctx, parent, attrs)
	costs := e.costs(uint64(attrs.Timestamp))
	if err != nil || costs == nil {
		return s, err
	}
	return &waitingSession{Session: s, e: e, txCosts: *costs, chores: e.drawChores(parent.Number)}, pause(bg, 3*time.Millisecond+e.admits)
}

func (e *waitingEngine) Insert(ctx context.Context, hash common.Hash) error {
	if d, ok := e.inserts.LoadAndDelete(hash); ok {
		time.Sleep(d.(time.Duration))
	}
	return e.Engine.Insert(ctx, hash)
}

type waitingSession struct {
	engine.Session
	txCosts
	e      *waitingEngine
	chores chores
}

// chores say how long other work holds up each stage of a block.
type chores struct{ fill, seal, insert time.Duration }

func (e *waitingEngine) drawChores(block uint64) (c chores) {
	const pieces = 2
	rng := rand.New(rand.NewSource(int64(block)))
	for range pieces {
		*[]*time.Duration{&c.fill, &c.seal, &c.insert}[rng.Intn(3)] += e.chores / pieces
	}
	if block%7 == 0 {
		c.seal += e.stall
		c.insert += e.stall
	}
	if block == idleSlots+3 {
		c.insert += e.outage
	}
	return c
}

func (s *waitingSession) time(micros, txs int) time.Duration {
	took := time.Duration(micros*txs*weight*s.e.slowness/100) * time.Microsecond
	if s.e.collects && time.Now().Unix()%8 < 3 {
		return took * 9 / 4
	}
	return took
}

func (s *waitingSession) work(ctx context.Context, micros int, txs [][]byte) ([]engine.TxResult, error) {
	if err := pause(ctx, s.time(micros, len(txs))); err != nil {
		_ = s.Discard(bg)
		return nil, err
	}
	return s.Session.Execute(ctx, txs, false)
}

func (s *waitingSession) Execute(ctx context.Context, txs [][]byte, _ bool) ([]engine.TxResult, error) {
	return s.work(ctx, s.run, txs)
}

func (s *waitingSession) Fill(ctx context.Context, o engine.FillOptions) (all []engine.TxResult, _ *engine.Savepoint, _ error) {
	from, err := s.Account(ctx, addresses[8])
	if err != nil {
		return nil, nil, err
	}
	if s.e.noTargets {
		o.Target = engine.FillTarget{}
	}
	if s.e.stuck {
		return nil, nil, cmp.Or(pause(ctx, max(o.Longest(), o.Patience)), engine.ErrPoolBehind)
	}
	began, told := time.Now(), time.Now()
	if err := pause(ctx, s.e.lookup+s.chores.fill); err != nil {
		return nil, nil, err
	}
	if time.Since(began) > max(o.Longest(), o.Patience) {
		return nil, nil, nil
	}
	least := min(time.Since(began)+o.MinRun, o.Patience)
	var untold [][]byte
	var gas uint64
	for i := range int(o.MaxBytes) / len(backlogTx(s.e.Chain(), 0)) {
		tx := backlogTx(s.e.Chain(), int(from.Nonce)+i)
		results, err := s.work(ctx, s.fill, [][]byte{tx})
		if err != nil {
			return nil, nil, err
		}
		all, untold = append(all, results...), append(untold, tx)
		gas += results[0].GasUsed
		onTarget := o.Target.Gas > 0 && gas >= o.Target.Gas && time.Since(began) >= o.Target.MinTime
		if due := onTarget || time.Since(began) > o.Longest(); due && time.Since(began) >= least {
			break
		}
		if o.Progress != nil && time.Since(told) >= 20*time.Millisecond {
			o.Progress(untold)
			untold, told = nil, time.Now()
		}
	}
	if s.Header().Number%5 == 0 {
		err = pause(ctx, s.e.hiccup)
	}
	return all, nil, err
}

func (s *waitingSession) Seal(ctx context.Context) (*eth.ExecutionPayloadEnvelope, error) {
	env, err := s.Session.Seal(ctx)
	if err != nil {
		return nil, err
	}
	txs := len(env.ExecutionPayload.Transactions) - 1
	s.e.inserts.Store(env.ExecutionPayload.BlockHash, s.time(s.insert, txs)+s.chores.insert)
	return env, pause(ctx, s.time(s.seal, txs)+s.chores.seal)
}
