package sequencer

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// repeatingEngine runs each transaction again when it seals, as an unpatched client does.
type repeatingEngine struct{ engine.Engine }

type repeatingSession struct{ engine.Session }

const includeTime, repeatTime = 15 * time.Millisecond, 10 * time.Millisecond

func (e repeatingEngine) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (engine.Session, error) {
	s, err := e.Engine.Open(ctx, parent, attrs)
	return repeatingSession{s}, err
}

func (s repeatingSession) Include(ctx context.Context, tx []byte) (engine.TxResult, error) {
	time.Sleep(includeTime)
	return s.Session.Include(ctx, tx)
}

func (s repeatingSession) Seal(ctx context.Context) (*eth.ExecutionPayloadEnvelope, error) {
	env, err := s.Session.Seal(ctx)
	if err != nil {
		return nil, err
	}
	return env, pause(ctx, time.Duration(len(env.ExecutionPayload.Transactions)-1)*repeatTime)
}

func TestBlocksAreOnTimeUnderTooManyBundles(t *testing.T) {
	t.Parallel()
	// The seal takes 400 ms, of which the seal lead covers 100. A slot ends at most half a subblock early.
	for subblocks, latest := range map[int]time.Duration{1: 100 * time.Millisecond, 4: 250 * time.Millisecond} {
		dir := t.TempDir()
		bubble.Test(t, func(t *testing.T) {
			w := newWorld(t, dir)
			w.cfg.Subblocks, w.unchecked = subblocks, true
			w.engineOf = func(c *testChain) engine.Engine { return repeatingEngine{c.engine} }
			w.start()
			defer w.finish()
			nonces, settled := make([]uint64, 8), w.now()+10
			for w.now() < settled+10 {
				for user := range nonces {
					for { // until the pool has enough of this sender's
						tx := enginefake.Tx(accounts[user], chainA, nonces[user], enginefake.Log("here"))
						if _, err := w.pool.Add(&sequence.Bundle{Items: []sequence.BundleItem{item(w.a(), tx)}, Expiry: w.now() + 60}); err != nil {
							break
						}
						nonces[user]++
					}
				}
				w.run(time.Second)
			}
			reports := w.sealed(settled)
			require.GreaterOrEqual(t, len(reports), 9)
			for _, r := range reports {
				require.Less(t, r.Late, latest, "%d subblocks", subblocks)
				require.Greater(t, r.Blocks[0].Transactions, int(time.Second/(includeTime+repeatTime))*8/10, "%d subblocks", subblocks)
			}
		})
	}
}

// floodedEngine has a full mempool, and answers slowly.
type floodedEngine struct {
	engine.Engine
	open, market, include time.Duration
}

type floodedSession struct {
	engine.Session
	e floodedEngine
}

func (e floodedEngine) Open(ctx context.Context, parent eth.BlockID, attrs *eth.PayloadAttributes) (engine.Session, error) {
	time.Sleep(e.open)
	s, err := e.Engine.Open(ctx, parent, attrs)
	return floodedSession{s, e}, err
}

func (s floodedSession) Market(ctx context.Context, o engine.FillOptions) (*engine.Market, error) {
	time.Sleep(s.e.market)
	return engine.ReadMarket(ctx, s.Session, o)
}

func (s floodedSession) Include(ctx context.Context, tx []byte) (engine.TxResult, error) {
	time.Sleep(s.e.include)
	return s.Session.Include(ctx, tx)
}

func TestLateSlotsRunBundles(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, tc := range map[string]struct {
		floodedEngine
		items, perBlock int
	}{
		"every call is slow":          {floodedEngine{include: 100 * ms}, 3, 1},
		"the mempool is slow to read": {floodedEngine{market: 200 * ms, include: 10 * ms}, 1, 7},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			bubble.Test(t, func(t *testing.T) {
				w := newWorld(t, dir)
				w.unchecked = true
				w.engineOf = func(c *testChain) engine.Engine {
					e := tc.floodedEngine
					e.Engine, e.open = c.engine, 1200*ms
					return e
				}
				w.start()
				defer w.finish()
				w.run(10 * time.Second)
				for user := range 8 {
					var items []sequence.BundleItem
					for nonce := range uint64(tc.items) {
						items = append(items, item(w.a(), enginefake.Tx(accounts[user], chainA, nonce)))
					}
					w.bundle(w.now()+60, items...)
				}
				w.run(5 * time.Second)
				most := 0
				for _, r := range w.sealed(0) {
					most = max(most, r.Blocks[0].Transactions-1)
				}
				require.GreaterOrEqual(t, most, tc.items*tc.perBlock)
			})
		})
	}
}
