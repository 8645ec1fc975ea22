package system

import (
	"context"
	"fmt"
	"math/big"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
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
		out[n] = s.blockHash(chain, uint64(n))
	}
	return out
}

// wholeOrUndone waits until a bundle that was executed once has come to its end: it is
// safe, with every transaction in the chains, or undone, with none anywhere. When its
// blocks went together (oneSlot), it is executed again in one slot; when only one half
// was replaced and the other is still valid, it is completed in a later slot.
func (s *scenario) wholeOrUndone(b sent, oneSlot bool) bundlepool.State {
	s.t.Helper()
	client := s.sequencer()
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

// settle waits until the chains have caught up, and every block that was announced until
// then has been verified and stayed. Blocks that executed messages of a replaced one are
// replaced in turn: until that is over a head says little.
func (s *scenario) settle() {
	s.t.Helper()
	for {
		s.catchUp()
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
			stayed = s.blockHash(id, h.Number.Uint64()) == h.Hash() && stayed
		}
		if stayed {
			s.catchUp()
			return
		}
	}
}

// watchSafe follows the cross-safe heads that op-node and the engines name, until it is stopped. It gives
// their numbers, as they followed each other.
func (s *scenario) watchSafe() (stop func() map[string][]uint64) {
	return s.watchHeads(func(ctx context.Context, heads map[string][]uint64) {
		note := func(who string, n uint64) {
			if h := heads[who]; len(h) == 0 || h[len(h)-1] != n {
				heads[who] = append(h, n)
			}
		}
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
	})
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

// prepareReorg stops L1, and waits until the chains build on one of its newest blocks. reorg replaces those, and L1 goes on.
func (s *scenario) prepareReorg(depth uint64) (reorg func()) {
	s.t.Helper()
	from := s.block(chainA, s.head(chainA)).Origin.Number // what the chains have now stays
	s.until("enough L1 blocks", func(context.Context) (bool, error) { return s.L1().Head().Number.Uint64() >= from+depth, nil })
	require.NoError(s.t, s.L1().Pause()) // or it might finalize them
	keep := s.L1().Head().Number.Uint64() - depth
	s.until("the L1 origins to be young", func(context.Context) (bool, error) {
		heads := s.heads()
		return min(heads[chainA].Origin.Number, heads[chainB].Origin.Number) > keep, nil
	})
	return func() {
		require.NoError(s.t, s.L1().Resume())
		_, _, err := s.L1().ReorgAfter(s.ctx, keep, 1)
		require.NoError(s.t, err)
	}
}

// l1Reorg: an L1 reorg under the unsafe chains takes both of them back to the same slot, and they
// go on from there in lockstep. A bundle in the lost slots is executed again as a whole,
// or is undone. An intent there is discovered anew, and has happened once.
func l1Reorg(s *scenario) {
	t, u := s.t, s.signer()
	s.load(20)
	reorg := s.prepareReorg(5)
	g := s.gift(u)
	s.sendIntent(g.Intent)
	b, _ := s.bridge(s.user(2), chainA, chainB)
	lost := s.send("before the reorg", b)
	require.Contains(t, executedStates, s.awaitBundle(lost.hash).State)
	carriers := s.whole(s.awaitBundle(g.hash))

	before := map[uint64][]common.Hash{chainA: s.hashes(chainA), chainB: s.hashes(chainB)}
	safe := s.watchSafe()
	reorg()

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
			if s.blockHash(id, uint64(n)) != hash {
				first[id] = uint64(n)
				break
			}
		}
	}
	require.Equal(t, first[chainA], first[chainB], "both chains went back to the same slot")
	t.Logf("%d of %d blocks were built anew", uint64(len(before[chainA]))-first[chainA], len(before[chainA]))

	s.catchUp()
	slot := s.bridges(s.user(3), chainB, chainA)[0].Timestamp
	s.lockstep(first[chainA])
	s.awaitCrossSafe(slot)
	named := safe()
	require.Len(t, named, 4)
	for who, heads := range named {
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

// tamper is a tamperFunc.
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
	call, err := devnet.ValidateMessage(chainB, s.nonce(chainB, villain.Address), lie, true)
	require.NoError(s.t, err)
	raw, tx, err := villain.SignRaw(call)
	require.NoError(s.t, err)
	f.next.Store(&raw)
	s.until("the bad block", func(context.Context) (bool, error) { return f.slot.Load() != 0, nil })
	rollup := s.Genesis().Rollup[chainB]
	number := (f.slot.Load() - rollup.Genesis.L2Time) / rollup.BlockTime
	require.NoError(s.t, s.AwaitBlock(s.ctx, chainB, number))
	bad := s.block(chainB, number)
	require.True(s.t, s.included(chainB, tx), "the bad message is in block %d", number)
	return bad, tx
}

// invalidatedBlock: a bad message gets into a block of B, past the executor. op-supernode finds it and replaces
// the block. Lockstep resumes without anybody's help. Bundles in blocks that were replaced too
// run again, and do not make the chains invalidate each other in turns.
func invalidatedBlock(s *scenario) {
	t, f := s.t, new(forger)
	require.NoError(t, s.AwaitBlock(s.ctx, chainB, 5)) // op-supernode cannot go back to genesis
	s.step("carriers", forcedCarriers)
	s.load(20)
	s.tampers(f.tamper)
	resume := s.pauseBatchers() // until the bundles are on top of the bad block
	bad, message := s.forceBadBlock(f)

	// Bundles on top of the bad block, in both directions: one sends from a chain that
	// stays, the other from a block that will be replaced.
	ab, _ := s.bridge(s.user(2), chainA, chainB)
	ba, _ := s.bridge(s.user(3), chainB, chainA)
	bundles := []sent{s.send("A to B", ab), s.send("B to A", ba)}
	for _, b := range bundles {
		s.awaitBundle(b.hash)
	}
	resume()

	s.until("the bad block to be replaced", func(ctx context.Context) (bool, error) {
		hash, err := s.BlockHash(ctx, chainB, bad.Number)
		return err == nil && hash != bad.Hash, err
	})
	t.Logf("block %d of chain %d was replaced", bad.Number, chainB)
	require.False(t, s.included(chainB, message), "the bad message is gone")
	s.settle()

	settled := s.head(chainA)
	s.awaitCrossSafe(s.bridges(s.user(4), chainA, chainB)[0].Timestamp)
	s.lockstep(settled)
	require.Len(t, s.block(chainB, bad.Number).Txs, 1, "the replacement has only its deposit")
	for _, b := range bundles {
		require.Equal(t, bundlepool.Safe, s.wholeOrUndone(b, false), b.name)
		st, err := s.sequencer().BundleStatus(s.ctx, b.hash)
		require.NoError(t, err)
		require.LessOrEqual(t, uint64(st.Undone), uint64(2), "%s: each chain is taken back once at most", b.name)
	}
}
