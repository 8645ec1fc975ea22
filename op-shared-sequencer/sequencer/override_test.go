package sequencer

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/contradiction"
)

// unagreed builds valid blocks on a parent that nobody has agreed on. The engine stores them, and keeps its head.
func (c *testChain) unagreed(parent eth.L2BlockRef, n int) (blocks []*eth.ExecutionPayloadEnvelope, last eth.L2BlockRef) {
	t := c.w.t
	for range n {
		attrs, err := c.node.parts.Attributes.PreparePayloadAttributes(bg, parent, parent.L1Origin)
		require.NoError(t, err)
		attrs.SuggestedFeeRecipient = common.Address{0xba, 0xd}
		session, err := c.engine.Open(bg, parent.ID(), attrs)
		require.NoError(t, err)
		env, err := session.Seal(bg)
		require.NoError(t, err)
		require.NoError(t, c.engine.Import(bg, env))
		parent, err = derive.PayloadToBlockRef(c.rollup, env.ExecutionPayload)
		require.NoError(t, err)
		blocks = append(blocks, env)
	}
	return blocks, parent
}

// receive gives the driver a payload as gossip and admin_postUnsafePayload do.
func (c *testChain) receive(env *eth.ExecutionPayloadEnvelope) {
	c.node.do(func() { c.node.ec.AddUnsafePayload(bg, env) })
	c.w.run(100 * time.Millisecond)
}

// restartOn restarts the operator, whose engine something else has driven to a head meanwhile.
func (c *testChain) restartOn(head eth.L2BlockRef) {
	c.w.stop()
	require.NoError(c.w.t, c.engine.SetHead(bg, head.Hash, common.Hash{}, common.Hash{}))
	c.w.start()
	c.w.run(3 * time.Second)
}

// outvoted has the first operator decide a slot without the others' votes.
func (s *set) outvoted() {
	s.commit(s.propose(0))
	s.ops[0].run(200 * time.Millisecond)
}

func (w *world) contradictions() []contradiction.Contradiction {
	all, err := contradiction.Read(w.dir)
	require.NoError(w.t, err)
	return all
}

func TestUnagreedPayloadsAreDropped(t *testing.T) {
	inSet(t, 1, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		b := w.b()
		agreed := b.head()
		blocks, last := b.unagreed(agreed, 3)
		b.receive(blocks[0])
		require.Equal(t, agreed, b.head())
		require.NoError(t, b.node.ec.InsertUnsafePayload(bg, blocks[2], last))
		require.Equal(t, agreed, b.head(), "nor across a gap, as in EL sync")

		_, err := b.node.seq.Stop(bg)
		require.NoError(t, err)
		b.receive(blocks[0])
		require.Equal(t, agreed, b.head(), "nor after admin_stopSequencer")
		require.NoError(t, b.node.seq.Start(bg, agreed.Hash))

		require.NoError(t, w.seq.SetChains([]chainID{chainA}))
		b.receive(blocks[0])
		require.Equal(t, blocks[0].ID(), b.head().ID(), "a chain that has left follows its new sequencer")

		require.NoError(t, w.seq.SetChains([]chainID{chainA, chainB}))
		b.receive(blocks[1])
		for range 3 {
			s.slot(0)
		}
		require.Equal(t, blocks[0].ID(), b.ref(agreed.Number+1).ID(), "the set goes on from where the chain joined")
		require.NotEqual(t, blocks[1].ID(), b.ref(agreed.Number+2).ID())
	})
}

// An engine that something else has driven comes back to the agreed blocks, without help from L1.
func TestEngineAheadAtStart(t *testing.T) {
	for name, test := range map[string]struct {
		below    uint64 // agreed blocks that it has displaced
		blocks   int
		noLedger bool
	}{
		"on top of the ledger":  {blocks: 3},
		"on another branch":     {below: 2, blocks: 5},
		"without a ledger":      {blocks: 3, noLedger: true},
		"as far as it can undo": {blocks: 128},
	} {
		t.Run(name, func(t *testing.T) {
			inSet(t, 2, 1, func(t *testing.T, s *set) {
				w := s.ops[1]
				s.slot(0)
				hash := s.ops[0].goodBundle(0, 0)
				s.slot(0)
				_, last := w.b().unagreed(w.b().ref(w.b().head().Number-test.below), test.blocks)
				if test.noLedger {
					w.stop()
					require.NoError(t, os.RemoveAll(filepath.Join(w.dir, "ledger")))
				}
				w.b().restartOn(last)
				s.outvoted()
				s.same()
				s.slot(1)
				s.same()
				require.Zero(t, w.status(hash).Undone)
				require.Empty(t, w.contradictions())
			})
		})
	}
}

func TestEngineTooFarAheadAtStart(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		w := s.ops[1]
		_, last := w.b().unagreed(w.b().head(), 129)
		w.b().restartOn(last)
		hash := s.ops[0].goodBundle(0, 0)
		s.outvoted()
		require.Contains(t, w.seq.Status()[1].Reason.String(), "129 blocks")
		require.False(t, w.status(hash).Latest)
	})
}

// Blocks ahead of the ledger stay if the set builds on them: that is how it takes a chain over.
func TestSetAdoptsTheHeadOfItsEngines(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		var last eth.L2BlockRef
		for _, w := range s.ops {
			_, last = w.b().unagreed(w.b().head(), 2)
			w.b().restartOn(last)
		}
		for range 4 {
			s.slot(0)
		}
		s.same()
		require.Equal(t, last.Hash, s.ops[1].b().ref(last.Number+1).ParentHash)
	})
}

// L1 replaces blocks of one chain. One operator sees it first, while the set agrees on another bundle on the old branch.
func TestL1Contradicts(t *testing.T) {
	for name, derived := range map[string]int{"the set refills the heights": 1, "L1 fills the heights": 3} {
		t.Run(name, func(t *testing.T) {
			inSet(t, 2, 1, func(t *testing.T, s *set) {
				leader, early := s.ops[0], s.ops[1]
				parent := leader.b().head()
				contradict := func(c *testChain) {
					c.mayReplace()
					for at := parent; at.Number < parent.Number+uint64(derived); at = c.head() {
						require.NoError(t, c.derive(at))
						c.w.run(200 * time.Millisecond)
					}
				}
				first := leader.goodBundle(0, 0)
				leader.bundle(leader.now()+20, item(leader.b(), mine(chainB))) // lost, but not split
				s.slot(0)
				contradict(early.b())
				late := leader.goodBundle(1, 0)
				s.outvoted()
				contradict(leader.b())
				s.same()

				for _, w := range s.ops {
					found := w.contradictions()
					require.Len(t, found, 1)
					require.Equal(t, parent.ID(), found[0].Parent)
					require.Equal(t, w.b().ref(parent.Number+1).ID(), found[0].Derived)
					recent, _ := w.journal.Recent(chainB)
					require.EqualValues(t, 2, recent.Blocks)
					require.ElementsMatch(t, []common.Hash{first, late}, recent.Split)
				}

				// Nobody completes the late bundle, and blocks with its numbers become safe.
				require.NoError(t, leader.pool.Done(late, bundlepool.Outcome{Kind: bundlepool.Fail, Result: bundlepool.BundleResult{Failed: &bundlepool.Failure{Reason: "nonce too low"}}}))
				for range 5 {
					s.slot(0)
					for _, c := range s.everyChain() {
						c.promote(c.head())
					}
					leader.run(10 * time.Millisecond)
				}
				require.Equal(t, bundlepool.Safe, early.status(first).State, "it was completed")
				require.Equal(t, bundlepool.Pending, early.status(late).State, "chain B does not have it")
			})
		})
	}
}

// Derivation also builds blocks that contradict nothing.
func TestDerivedBlocksThatDoNotContradict(t *testing.T) {
	for name, void := range map[string]func(c *testChain){
		"L1 reorg":     func(c *testChain) { c.w.l1.reorg(c.head().L1Origin.Number); c.node.seq.L1.Forget() },
		"invalidation": func(c *testChain) { c.authority.deny(c.head().ID()) },
	} {
		t.Run(name, func(t *testing.T) {
			inSet(t, 1, 1, func(t *testing.T, s *set) {
				w := s.ops[0]
				b := w.b()
				b.authority = &authority{denied: map[eth.BlockID]bool{}}
				b.restartOn(b.head())
				parent := b.head()
				for b.head().L1Origin == parent.L1Origin {
					parent = b.head()
					s.slot(0)
				}
				agreed := b.head()
				void(b)
				require.NoError(t, b.derive(parent))
				w.run(time.Second)
				require.NotEqual(t, agreed, b.ref(agreed.Number))
				require.Empty(t, w.contradictions())
			})
		})
	}
}

// After a restart more blocks have bundles than are compared in one slot.
func TestBundlesBecomeSafeAfterARestart(t *testing.T) {
	inSet(t, 1, 1, func(t *testing.T, s *set) {
		w := s.ops[0]
		var last common.Hash
		for nonce := range uint64(20) {
			last = w.goodBundle(0, nonce)
			s.slot(0)
		}
		w.b().restartOn(w.b().head())
		for _, c := range w.chains {
			c.promote(c.head())
		}
		s.slot(0)
		require.Equal(t, bundlepool.Executed, w.status(last).State)
		s.slot(0)
		require.Equal(t, bundlepool.Safe, w.status(last).State)
	})
}
