package sequencer

import (
	"context"
	"fmt"
	"math/big"
	"math/rand"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// oneRelay is a budget of gas that has room for one relay, and not for two.
const oneRelay = 150_000

func relayAll() relay.Policy {
	p := relay.DefaultPolicy()
	p.Mode = relay.All
	return p
}

// sendOps puts a plain transaction into the engine's pool.
func (c *testChain) sendOps(ops ...enginefake.Op) {
	c.engine.AddToPool(enginefake.Tx(accounts[8], c.id, c.plain, ops...))
	c.plain++
}

// sendMessages has one plain transaction send messages.
func (c *testChain) sendMessages(to *testChain, n int) {
	c.sendOps(slices.Repeat([]enginefake.Op{enginefake.Send(to.id)}, n)...)
}

// logs are those of the driver's chain, by block. It checks that no transaction has failed: nobody has paid in vain.
func (c *testChain) logs() map[uint64][]*types.Log {
	c.w.t.Helper()
	out := map[uint64][]*types.Log{}
	for _, env := range c.engine.ChainTo(c.head().Hash) {
		receipts, err := c.engine.Receipts(bg, env.ExecutionPayload.BlockHash)
		require.NoError(c.w.t, err)
		for _, r := range receipts {
			require.Equal(c.w.t, types.ReceiptStatusSuccessful, r.Status)
			out[r.BlockNumber.Uint64()] = append(out[r.BlockNumber.Uint64()], r.Logs...)
		}
	}
	return out
}

// arrived counts the messages that the chain has executed. It checks that their source has each of them, and that none came twice.
func (c *testChain) arrived(from *testChain) int {
	c.w.t.Helper()
	sent, seen := from.logs(), map[messages.Identifier]bool{}
	for _, logs := range c.logs() {
		for _, l := range logs {
			m, err := messages.MessageFromLog(l)
			require.NoError(c.w.t, err)
			if m == nil {
				continue
			}
			require.Greater(c.w.t, len(sent[m.Identifier.BlockNumber]), int(m.Identifier.LogIndex), "message %v is not in its chain", m.Identifier)
			require.False(c.w.t, seen[m.Identifier], "message %v came twice", m.Identifier)
			seen[m.Identifier] = true
		}
	}
	return len(seen)
}

// trouble is the text of the troubles of a kind, "" if there are none.
func (w *world) trouble(kind trouble.Kind) (text string) {
	for _, t := range w.troubles.Now() {
		if t.Kind == kind {
			text += t.Text()
		}
	}
	return text
}

// pay moves ether on the chain, and leaves its sender so many wei.
func (c *testChain) pay(from, to int, leave int64) {
	c.w.t.Helper()
	looked, err := c.engine.Look(bg, []engine.Sent{{Sender: addresses[from]}})
	require.NoError(c.w.t, err)
	seen := looked.Transactions[0]
	value := new(big.Int).Sub(seen.Balance, big.NewInt(int64(params.TxGas)*enginefake.BaseFee+leave))
	c.engine.AddToPool(enginefake.Sign(accounts[from], c.id, &types.DynamicFeeTx{Nonce: seen.Nonce, To: &addresses[to], Value: value}))
}

// crowd gives the chain so many small transactions.
func (c *testChain) crowd(n int) {
	for nonce := range uint64(n) {
		c.engine.AddToPool(enginefake.Sign(accounts[7], c.id, &types.DynamicFeeTx{Nonce: nonce, To: &addresses[6], Gas: params.TxGas}))
	}
}

// dropRelays takes the relayer's transactions out of the pool, as op-geth does with those of replaced blocks.
func (c *testChain) dropRelays() {
	looked, err := c.engine.Look(bg, []engine.Sent{{Sender: addresses[9]}})
	require.NoError(c.w.t, err)
	for nonce := range looked.Transactions[0].Nonce { // the pool keeps a nonce's newest, and these cannot be included
		c.engine.AddToPool(enginefake.Sign(accounts[9], c.id, &types.DynamicFeeTx{Nonce: nonce, To: &addresses[9], Gas: 1}))
	}
}

// calls counts the engine's calls with a name, from now on.
func (c *testChain) calls(name string) *atomic.Int64 {
	n := new(atomic.Int64)
	c.engine.SetHook(func(_ context.Context, call string) error {
		if call == name {
			n.Add(1)
		}
		return nil
	})
	return n
}

// Whatever keeps three messages from being relayed in their own slot, they arrive.
func TestRelaysAreNotForgotten(t *testing.T) {
	for name, hinder := range map[string]func(t *testing.T, w *world){
		"late slots": func(_ *testing.T, w *world) {
			w.start()
			w.b().engine.SetHook(func(_ context.Context, call string) error {
				if call == "fill" || call == "execute" {
					time.Sleep(250 * time.Millisecond) // each fill ends after the cut
				}
				return nil
			})
			w.a().sendMessages(w.b(), 3)
		},
		"a crash": func(t *testing.T, w *world) {
			w.start()
			w.exec.SetFailsafe(true)
			w.a().sendMessages(w.b(), 3)
			w.run(5 * time.Second)
			require.Zero(t, w.b().arrived(w.a()))
			w.crash()
			require.NoError(t, os.RemoveAll(filepath.Join(w.dir, "relays")))
			w.run(5 * time.Second)
			w.start()
		},
		"a destination that is away": func(t *testing.T, w *world) {
			w.start()
			w.run(3 * time.Second)
			w.b().engine.SetDown(true)
			w.run(10 * time.Second)
			w.a().sendMessages(w.b(), 3)
			w.run(70 * time.Second)
			require.Regexp(t, `waits on chain 901 was sent to chain 902 at .* \(block \d+, log 0\), .* has had no block`, w.trouble(trouble.Relay))
			stats := w.seq.Relays()[0]
			require.Equal(t, 3, stats.Waiting)
			require.InDelta(t, 68, stats.Age.Seconds(), 2)
			w.b().engine.SetDown(false)
		},
		"a destination that loses the relays": func(t *testing.T, w *world) {
			w.b().mayReplace()
			w.start()
			w.run(3 * time.Second)
			before := w.b().head()
			w.a().sendMessages(w.b(), 3)
			w.run(4 * time.Second)
			require.Equal(t, 3, w.b().arrived(w.a()))
			w.b().dropRelays()
			require.NoError(t, w.b().derive(before))
		},
		"an L1 reorg": func(_ *testing.T, w *world) {
			w.relays.SlotGas = oneRelay
			w.start()
			w.run(22 * time.Second)
			at := w.a().head()
			w.a().sendMessages(w.b(), 3)
			w.run(6 * time.Second)
			w.b().dropRelays()
			w.reorgL1(at)
			w.a().reset()
			w.b().reset()
		},
		"full blocks": func(t *testing.T, w *world) {
			w.b().rollup.Genesis.SystemConfig.GasLimit = 400_000
			w.b().crowd(500)
			w.start()
			w.run(2 * time.Second)
			w.a().sendMessages(w.b(), 3)
			w.cleanup = append(w.cleanup, func() {
				blocks := w.b().engine.ChainTo(w.b().head().Hash)
				require.Greater(t, uint64(blocks[len(blocks)-1].ExecutionPayload.GasUsed), uint64(370_000), "they are still full")
			})
		},
		"unequal block times": func(_ *testing.T, w *world) {
			w.b().rollup.BlockTime = 3
			w.start()
			w.run(3*time.Second + 100*time.Millisecond)
			w.a().sendMessages(w.b(), 3)
		},
		"the slot's budget": func(_ *testing.T, w *world) {
			w.relays.SlotGas = oneRelay
			w.start()
			w.a().sendMessages(w.b(), 3)
		},
		"a relayer without ether": func(t *testing.T, w *world) {
			w.b().pay(9, 0, 1000)
			w.start()
			w.run(3 * time.Second)
			w.a().sendMessages(w.b(), 3)
			w.run(70 * time.Second)
			require.Contains(t, w.trouble(trouble.Relayer), "too little ether on chain 902, so this operator leads without relays and remote calls there: send ether to "+addresses[9].Hex())
			require.Contains(t, w.trouble(trouble.Relay), "the relayer cannot pay")
			w.b().pay(0, 9, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.relays = relayAll()
				hinder(t, w)
				w.run(20 * time.Second)
				require.Equal(t, 3, w.b().arrived(w.a()))
				require.Empty(t, w.trouble(trouble.Relay)+w.trouble(trouble.Relayer))
				require.Zero(t, w.seq.Relays()[0].Waiting)
				if w.relays.SlotGas == oneRelay {
					for number, logs := range w.b().logs() {
						require.LessOrEqual(t, len(logs), 2, "block %d is over the budget", number)
					}
				}
			})
		})
	}
}

// Only one of four leaders relays, in subblocks that the others accept in each protocol version.
func TestRelaysAfterAnotherLeadersTurn(t *testing.T) {
	for _, version := range []uint64{protocol.V1, protocol.V2} {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			inSets(t, 4, []int{1, 3}, func(t *testing.T, s *set) {
				w := s.ops[3]
				w.stop()
				w.relays = relayAll()
				w.start()
				w.run(3 * time.Second)
				for w.seq.Due(nil).Before(time.Now()) {
					s.slot(0)
				}
				for _, op := range s.ops {
					rules := op.seq.Rules()
					rules.Version = version
					op.seq.next.Store(&rules)
				}
				s.ops[0].a().sendMessages(w.b(), 2)
				s.ops[0].b().sendMessages(w.a(), 2)
				s.slot(0)
				s.slot(0)
				require.Zero(t, w.b().arrived(w.a()))
				for _, c := range w.chains {
					c.crowd(2) // the relays share their steps with these
				}
				for range 3 {
					s.slot(3)
				}
				s.same()
				require.Equal(t, 2, w.b().arrived(w.a()))
				require.Equal(t, 2, w.a().arrived(w.b()))
			})
		})
	}
}

// A message that is executed is not run again, although the backlog has not heard of that.
func TestDeliveredMessageIsNotTriedAgain(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.relays = relayAll()
		var tries atomic.Int64
		w.b().engine.SetHook(func(_ context.Context, call string) error {
			switch call {
			case "execute":
				tries.Add(1)
			case "storage":
				return engine.ErrUnavailable
			}
			return nil
		})
		w.start()
		w.a().sendMessages(w.b(), 1)
		w.run(20 * time.Second)
		require.Equal(t, 1, w.seq.Relays()[0].Waiting)
		require.Equal(t, 1, w.b().arrived(w.a()))
		require.EqualValues(t, 1, tries.Load())
	})
}

// Messages that always revert cost no ether, at most one attempt a slot after their first, and raise no alarm. They expire.
func TestRevertingMessages(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const reverting, expiry = 30, 100
		var err error
		w.deps, err = depset.NewStaticConfigDependencySetWithMessageExpiryOverride(
			map[eth.ChainID]*depset.StaticConfigDependency{chainA.ID(): {}, chainB.ID(): {}}, expiry)
		require.NoError(t, err)
		w.relays = relayAll()
		w.relays.SenderGas = 3 * oneRelay
		w.start()
		w.a().sendOps(slices.Repeat([]enginefake.Op{enginefake.SendRefused(chainB)}, reverting)...)
		w.a().sendMessages(w.b(), 1)
		w.run(10 * time.Second)
		require.Equal(t, 1, w.b().arrived(w.a()), "the one behind them")
		tries := w.b().calls("execute")
		w.run(70 * time.Second)
		require.Positive(t, tries.Load())
		require.LessOrEqual(t, tries.Load(), int64(70))
		require.Equal(t, reverting, w.seq.Relays()[0].Failed)
		require.Empty(t, w.trouble(trouble.Relay))
		w.run(25 * time.Second)
		require.Zero(t, w.seq.Relays()[0].Failed)
		looked, err := w.b().engine.Look(bg, []engine.Sent{{Sender: addresses[9]}})
		require.NoError(t, err)
		require.EqualValues(t, 1, looked.Transactions[0].Nonce, "the relayer has paid for one transaction")
	})
}

// While their destination's ether is paused, messages cost neither ether nor attempts, and hold up no other. All arrive when it ends.
func TestMessagesWaitOutAPause(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const held = 30
		w.relays = relayAll()
		w.b().sendOps(enginefake.PauseEther(true))
		w.start()
		w.run(3 * time.Second)
		w.a().sendOps(slices.Repeat([]enginefake.Op{enginefake.SendEther(chainB)}, held)...)
		w.run(10 * time.Second)
		tries := w.b().calls("execute")
		w.a().sendMessages(w.b(), 1)
		w.run(70 * time.Second)
		require.Equal(t, 1, w.b().arrived(w.a()), "the one behind them")
		require.EqualValues(t, 1, tries.Load())
		require.Contains(t, w.trouble(trouble.Relay), "has paused its destination's ether")
		require.Equal(t, held, w.seq.Relays()[0].Waiting)

		w.b().sendOps(enginefake.PauseEther(false))
		w.run(5 * time.Second)
		require.Equal(t, held+1, w.b().arrived(w.a()))
		require.Empty(t, w.trouble(trouble.Relay))
		looked, err := w.b().engine.Look(bg, []engine.Sent{{Sender: addresses[9]}})
		require.NoError(t, err)
		require.EqualValues(t, held+1, looked.Transactions[0].Nonce, "the relayer has paid once for each")
	})
}

// A source has not noticed the L1 reorg that takes its message back. The destination, which has, must not execute it.
func TestNoRelayFromAnOrphanedBlock(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.relays = relayAll()
		w.start()
		w.run(20 * time.Second)
		w.exec.SetFailsafe(true)
		w.a().sendMessages(w.b(), 1)
		w.run(3 * time.Second)
		_, err := w.seq.attendance.Chain(chainA).Driver().Stop(bg)
		require.NoError(t, err)
		w.reorgL1(w.a().head())
		w.b().reset()
		w.run(time.Second)
		w.exec.SetFailsafe(false)
		w.run(20 * time.Second)
		require.GreaterOrEqual(t, w.b().head().Time, uint64(w.now()))
		require.Equal(t, 1, w.seq.Relays()[0].Waiting)
		require.Zero(t, w.b().arrived(w.a()))
	})
}

// A bundle whose destination block was replaced is completed with its own relay. The backlog must not get in before it.
func TestBacklogLeavesHalfBundlesAlone(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.relays = relayAll()
		w.b().mayReplace()
		w.b().engine.SetHook(func(_ context.Context, call string) error {
			if call == "open" {
				time.Sleep(400 * time.Millisecond) // it catches up slowly, in slots without the other chain
			}
			return nil
		})
		w.start()
		w.run(7 * time.Second)
		hash, _, onB := w.crossing(0, w.now()+60)
		w.run(10 * time.Second)
		require.NoError(t, w.b().derive(w.b().ref(w.b().includes(onB)-1)))
		w.run(40 * time.Second)
		require.Equal(t, bundlepool.Executed, w.status(hash).State, "%+v", w.status(hash).Failure)
		require.EqualValues(t, 1, w.status(hash).Undone)
		require.Equal(t, 1, w.b().arrived(w.a()))
	})
}

// With the default policy too, a dry relayer is known before any bundle has failed for it.
func TestRelayerOfBundlesWithoutEther(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.b().pay(9, 1, 1000)
		w.start()
		w.run(20 * time.Second)
		require.Contains(t, w.trouble(trouble.Relayer), "chain 902")
		w.b().pay(1, 9, 0)
		w.run(3 * time.Second)
		require.Empty(t, w.trouble(trouble.Relayer))
	})
}

// Under faults that a seed draws, every message arrives exactly once.
func TestEveryMessageArrivesOnce(t *testing.T) {
	for _, seed := range testflags.Seeds(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				rng := rand.New(rand.NewSource(seed))
				w.relays = relayAll()
				w.relays.SlotGas = oneRelay * uint64(1+rng.Intn(4))
				w.cfg.Subblocks = 1 + rng.Intn(3)
				w.b().rollup.BlockTime = uint64(1 + rng.Intn(3))
				w.start()
				w.run(20 * time.Second) // so that no reorg reaches the genesis block's origin
				sent := map[*testChain]int{}
				for range 12 {
					i := rng.Intn(2)
					from, to := w.chains[i], w.chains[1-i]
					n := 1 + rng.Intn(3)
					from.sendMessages(to, n)
					sent[to] += n
					pause := time.Duration(rng.Intn(8000)) * time.Millisecond
					w.run(time.Duration(rng.Intn(2000)) * time.Millisecond)
					switch rng.Intn(6) {
					case 0:
						w.crash()
						w.run(pause)
						w.start()
					case 1:
						c := w.chains[rng.Intn(2)]
						c.engine.SetDown(true)
						w.run(pause)
						c.engine.SetDown(false)
					case 2:
						w.a().dropRelays()
						w.b().dropRelays()
						w.reorgL1(w.a().head())
						w.a().reset()
						w.b().reset()
					case 3:
						from.sendOps(enginefake.SendRefused(to.id))
					case 4:
						w.exec.SetFailsafe(true)
						w.run(pause)
						w.exec.SetFailsafe(false)
					}
					w.run(time.Second)
				}
				w.run(time.Minute)
				require.Equal(t, sent[w.b()], w.b().arrived(w.a()))
				require.Equal(t, sent[w.a()], w.a().arrived(w.b()))
			})
		})
	}
}
