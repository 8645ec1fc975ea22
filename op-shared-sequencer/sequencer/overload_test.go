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
