package system

import (
	"context"
	"fmt"
	"math/big"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// hashes are the blocks of a chain by number, up to its head.
func (s *scenario) hashes(chain uint64) []common.Hash {
	s.t.Helper()
	out := make([]common.Hash, s.head(chain)+1)
	for n := range out {
		var err error
		out[n], err = s.BlockHash(s.ctx, chain, uint64(n))
		require.NoError(s.t, err)
	}
	return out
}

// wholeOrUndone waits until a bundle that was executed once has come to its end: it is
// safe, with every transaction in the chains, or undone, with none anywhere. When its
// blocks went together (oneSlot), it is executed again in one slot; when only one half
// was replaced and the other is still valid, it is completed in a later slot.
func (s *scenario) wholeOrUndone(b sent, oneSlot bool) bundlepool.State {
	s.t.Helper()
	client, err := s.Sequencer(s.ctx)
	require.NoError(s.t, err)
	var st *rpc.BundleStatus
	s.until(fmt.Sprintf("the end of bundle %s", b.hash), func(ctx context.Context) (_ bool, err error) {
		st, err = client.BundleStatus(ctx, b.hash)
		return err == nil && st.State.Final(), err
	})
	if st.State == bundlepool.Safe {
		txs, err := s.Receipts(s.ctx, st)
		require.NoError(s.t, err)
		for _, tx := range txs {
			require.EqualValues(s.t, 1, tx.Status)
			if oneSlot {
				require.Equal(s.t, txs[0].Timestamp, tx.Timestamp, "the bundle is in one slot")
			}
		}
		for _, tx := range b.txs {
			require.True(s.t, s.included(tx.chain, tx.hash), "the bundle is whole: %s on chain %d", tx.hash, tx.chain)
		}
		return st.State
	}
	require.Equal(s.t, bundlepool.Undone, st.State)
	for _, tx := range b.txs {
		require.False(s.t, s.included(tx.chain, tx.hash), "nothing is left of an undone bundle: %s on chain %d", tx.hash, tx.chain)
	}
	return st.State
}

// settle waits until the chains are on time, and every block that was announced until
// then has been verified and stayed. Blocks that executed messages of a replaced one are
// replaced in turn: until that is over a head says little.
func (s *scenario) settle() {
	s.t.Helper()
	for {
		require.NoError(s.t, s.AwaitOnTime(s.ctx))
		heads, stayed := map[uint64]*types.Header{}, true
		for _, id := range s.Chains() {
			var err error
			heads[id], err = s.Head(s.ctx, id)
			require.NoError(s.t, err)
		}
		for _, h := range heads {
			s.awaitCrossSafe(h.Time)
		}
		for id, h := range heads {
			hash, err := s.BlockHash(s.ctx, id, h.Number.Uint64())
			require.NoError(s.t, err)
			stayed = stayed && hash == h.Hash()
		}
		if stayed {
			require.NoError(s.t, s.AwaitOnTime(s.ctx))
			return
		}
	}
}

// watchSafe follows the cross-safe heads that op-node and the engines name, until it is stopped. It gives
// their numbers, as they followed each other.
func (s *scenario) watchSafe() (stop func() map[string][]uint64) {
	heads := map[string][]uint64{}
	ctx, cancel := context.WithCancel(s.ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		note := func(who string, n uint64) {
			if h := heads[who]; len(h) == 0 || h[len(h)-1] != n {
				heads[who] = append(h, n)
			}
		}
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			for _, id := range s.Chains() {
				// While a driver resets it names none.
				if st, err := s.Rollup(id).SyncStatus(ctx); err == nil && st.SafeL2 != (eth.L2BlockRef{}) {
					note(fmt.Sprintf("op-node of chain %d", id), st.SafeL2.Number)
				}
				if c, err := s.Eth(id); err == nil {
					if h, err := c.HeaderByNumber(ctx, big.NewInt(gethrpc.SafeBlockNumber.Int64())); err == nil {
						note(fmt.Sprintf("engine of chain %d", id), h.Number.Uint64())
					}
				}
			}
		}
	})
	return func() map[string][]uint64 {
		cancel()
		watching.Wait()
		return heads
	}
}

// dips counts how often a head went back after it had not.
func dips(heads []uint64) (n int) {
	falling := false
	for i := 1; i < len(heads); i++ {
		if falls := heads[i] < heads[i-1]; falls != falling {
			falling = falls
			if falls {
				n++
			}
		}
	}
	return n
}

func TestL1Reorg(t *testing.T) {
	s := start(t)
	l1Reorg(s, s.signer())
}

// l1Reorg: an L1 reorg under the unsafe chains takes both of them back to the same slot, and they
// go on from there in lockstep. A bundle in the lost slots is executed again as a whole,
// or is undone. An intent there is discovered anew, and has happened once.
func l1Reorg(s *scenario, u signer) {
	const depth = 5
	t := s.t
	load, err := s.StartLoad(20)
	require.NoError(t, err)
	defer load.Stop()
	funded := s.block(chainA, u.deposited.BlockNumber).Origin.Number // the reorg has to leave the deposit
	s.until("enough L1 blocks", func(context.Context) (bool, error) {
		return s.L1().Head().Number.Uint64() > max(funded, depth)+depth && s.block(chainA, s.head(chainA)).Origin.Number > funded, nil
	})
	g := s.gift(u)
	s.sendIntent(g.Intent)
	b, _ := s.bridge(s.user(2), chainA, chainB)
	lost := s.send("before the reorg", b)
	st, err := s.AwaitBundle(s.ctx, lost.hash)
	require.NoError(t, err)
	require.Contains(t, executedStates, st.State)
	carriers := s.whole(s.awaitBundle(g.hash))
	// The head must build on an L1 block that will be replaced.
	var keep uint64
	s.until("the L1 origins to be young", func(context.Context) (bool, error) {
		keep = s.L1().Head().Number.Uint64() - depth
		return s.block(chainA, min(s.head(chainA), s.head(chainB))).Origin.Number > keep, nil
	})
	keep = min(keep, s.block(chainA, carriers[0].BlockNumber).Origin.Number-1)

	before := map[uint64][]common.Hash{chainA: s.hashes(chainA), chainB: s.hashes(chainB)}
	safe := s.watchSafe()
	from, to, err := s.L1().ReorgAfter(s.ctx, keep, 1)
	require.NoError(t, err)
	t.Logf("L1 went from block %d to %d over %d", from.Number, to.Number, keep)

	first := map[uint64]uint64{}
	for id, old := range before {
		s.until(fmt.Sprintf("chain %d to be built anew", id), func(ctx context.Context) (bool, error) {
			h, err := s.Head(ctx, id)
			if err != nil || h.Number.Uint64() < uint64(len(old)) {
				return false, err
			}
			last := uint64(len(old) - 1)
			hash, err := s.BlockHash(ctx, id, last)
			return err == nil && hash != old[last], err
		})
		for n, hash := range old {
			now, err := s.BlockHash(s.ctx, id, uint64(n))
			require.NoError(t, err)
			if now != hash {
				first[id] = uint64(n)
				break
			}
		}
	}
	require.Equal(t, first[chainA], first[chainB], "both chains went back to the same slot")
	t.Logf("%d of %d blocks were built anew", uint64(len(before[chainA]))-first[chainA], len(before[chainA]))

	require.NoError(t, s.AwaitOnTime(s.ctx))
	good, _ := s.bridge(s.user(3), chainB, chainA)
	slot := s.executes(good)[0].Timestamp
	s.lockstep(first[chainA], s.head(chainA)-1)
	s.awaitCrossSafe(slot)
	for who, heads := range safe() {
		t.Logf("safe heads that the %s named: %v", who, heads)
		require.LessOrEqual(t, dips(heads), 1, "the %s: a safe head goes back once for a reorg, and not again when it is over: %v", who, heads)
	}
	for id := range before {
		for n := first[id]; n < s.head(id); n++ {
			origin := s.block(id, n).Origin
			require.Equal(t, s.L1().Header(origin.Number).Hash(), origin.Hash, "block %d of chain %d has a canonical L1 origin", n, id)
		}
	}
	t.Logf("the bundle from before the reorg is %s", s.wholeOrUndone(lost, true))
	require.Equal(t, bundlepool.Safe, s.wholeOrUndone(sent{hash: g.hash}, true), "the intent")
	again := s.awaitBundle(g.hash)
	require.NotZero(t, again.Undone)
	require.NotEqual(t, carriers[0].BlockHash, s.whole(again)[0].BlockHash)
	s.given(g, 1)
}

// forger puts a transaction into a block that the executor has not checked.
type forger struct {
	next atomic.Pointer[[]byte] // the transaction, until a block has it
	slot atomic.Uint64          // of that block; 0: there is none yet
}

// tamper is service.Options.Tamper.
func (f *forger) tamper(ctx context.Context, slot sequence.Slot, blocks []*builder.Block) {
	raw := f.next.Load()
	if raw == nil {
		return
	}
	for _, b := range blocks {
		if b.Chain != chainB {
			continue
		}
		if res, err := b.Session.Execute(ctx, [][]byte{*raw}, false); err == nil && len(res) == 1 && res[0].Succeeded() {
			f.next.Store(nil)
			f.slot.Store(uint64(slot))
		}
	}
}

// forceBadBlock puts a message that nobody sent into a block of B. It returns the block and the transaction.
func (s *scenario) forceBadBlock(f *forger) (block, common.Hash) {
	s.t.Helper()
	villain := s.user(7)
	head, err := s.Head(s.ctx, chainA)
	require.NoError(s.t, err)
	lie := messages.Message{
		Identifier: messages.Identifier{
			Origin: common.HexToAddress("0xbad"), BlockNumber: head.Number.Uint64(), Timestamp: head.Time, ChainID: eth.ChainIDFromUInt64(chainA),
		},
		PayloadHash: crypto.Keccak256Hash([]byte("nobody sent this")),
	}
	nonce, err := s.Nonce(s.ctx, chainB, villain.Address)
	require.NoError(s.t, err)
	call, err := devnet.ValidateMessage(chainB, nonce, lie, true)
	require.NoError(s.t, err)
	tx, err := villain.Sign(call)
	require.NoError(s.t, err)
	raw, err := tx.MarshalBinary()
	require.NoError(s.t, err)
	f.next.Store(&raw)
	s.until("the bad block", func(context.Context) (bool, error) { return f.slot.Load() != 0, nil })
	rollup := s.Genesis().Rollup[chainB]
	number := (f.slot.Load() - rollup.Genesis.L2Time) / rollup.BlockTime
	require.NoError(s.t, s.AwaitBlock(s.ctx, chainB, number))
	bad := s.block(chainB, number)
	require.True(s.t, s.included(chainB, tx.Hash()), "the bad message is in block %d", number)
	return bad, tx.Hash()
}

// nextSlots watches n slots.
func (s *scenario) nextSlots(n int) []devnet.SlotSeen {
	s.t.Helper()
	watch := s.Watch()
	defer watch.Stop()
	var out []devnet.SlotSeen
	for range n {
		select {
		case slot := <-watch.Slots():
			out = append(out, slot)
		case <-s.ctx.Done():
			require.NoError(s.t, s.ctx.Err())
		}
	}
	return out
}

// A bad message gets into a block of B, past the executor. op-supernode finds it and replaces
// the block. Lockstep resumes without anybody's help. Bundles in blocks that were replaced too
// run again, and do not make the chains invalidate each other in turns.
func TestInvalidatedBlock(t *testing.T) {
	f, carriers := new(forger), new(carrierForger)
	tamper := func(ctx context.Context, slot sequence.Slot, blocks []*builder.Block) {
		f.tamper(ctx, slot, blocks)
		carriers.tamper(ctx, slot, blocks)
	}
	s := start(t, func(c *devnet.Config) { c.Options = func(o *service.Options) { o.Tamper = tamper } })
	// op-supernode cannot go back to genesis.
	require.NoError(t, s.AwaitSlots(s.ctx, 5))
	t.Run("carriers", func(t *testing.T) { forcedCarriers(s.in(t), carriers) })
	load, err := s.StartLoad(20)
	require.NoError(t, err)
	defer load.Stop()
	bad, message := s.forceBadBlock(f)

	// Bundles on top of the bad block, in both directions: one sends from a chain that
	// stays, the other from a block that will be replaced.
	ab, _ := s.bridge(s.user(2), chainA, chainB)
	ba, _ := s.bridge(s.user(3), chainB, chainA)
	bundles := []sent{s.send("A to B", ab), s.send("B to A", ba)}
	for _, b := range bundles {
		_, err := s.AwaitBundle(s.ctx, b.hash)
		require.NoError(t, err)
	}

	s.until("the bad block to be replaced", func(ctx context.Context) (bool, error) {
		hash, err := s.BlockHash(ctx, chainB, bad.Number)
		return err == nil && hash != bad.Hash, err
	})
	t.Logf("block %d of chain %d was replaced", bad.Number, chainB)
	require.False(t, s.included(chainB, message), "the bad message is gone")
	s.settle()

	s.missesNoSlot(s.nextSlots(10))
	after, _ := s.bridge(s.user(4), chainA, chainB)
	s.awaitCrossSafe(s.executes(after)[0].Timestamp)
	require.Len(t, s.block(chainB, bad.Number).Txs, 1, "the replacement has only its deposit")
	for _, b := range bundles {
		require.Equal(t, bundlepool.Safe, s.wholeOrUndone(b, false), b.name)
		st, err := s.sequencer().BundleStatus(s.ctx, b.hash)
		require.NoError(t, err)
		require.LessOrEqual(t, uint64(st.Undone), uint64(2), "%s: each chain is taken back once at most", b.name)
	}
}
