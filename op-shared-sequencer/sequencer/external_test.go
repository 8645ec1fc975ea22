package sequencer

import (
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop"
	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/eth/safety"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const chainC = chainID(903)

// foreign is a chain that somebody else sequences. Each block has one log.
type foreign struct {
	*set
	genesis uint64
}

// follow restarts the operators with an external chain, whose blocks up to 2 have reached their level.
func (s *set) follow() foreign {
	f := foreign{s, s.ops[0].genesis}
	for _, w := range s.ops {
		w.stop()
		var err error
		w.deps, err = depset.NewStaticConfigDependencySet(map[eth.ChainID]*depset.StaticConfigDependency{chainA.ID(): {}, chainB.ID(): {}, chainC.ID(): {}})
		require.NoError(s.t, err)
		w.external = []executor.ChainConfig{{ID: chainC, BlockTime: 1, InteropTime: new(uint64), GenesisTime: f.genesis}}
		w.start()
		w.exec.AllowExternal(true)
		for n := range uint64(4) {
			f.add(w, f.block(n, 0))
		}
		f.reach(w, 2)
	}
	s.ops[0].run(time.Second)
	for s.ops[0].seq.Due(nil).Before(time.Now()) {
		s.slot(0)
	}
	return f
}

func (f foreign) block(n uint64, branch byte) eth.BlockRef {
	return eth.BlockRef{Hash: common.Hash{1, byte(n), branch}, ParentHash: common.Hash{1, byte(n - 1)}, Number: n, Time: f.genesis + n}
}

func (f foreign) add(w *world, b eth.BlockRef) {
	var logs []*types.Log
	if b.Number > 0 {
		logs = append(logs, &types.Log{Data: b.Hash[:]})
	}
	require.NoError(f.t, w.history.Append(bg, chainC, b, executor.Logs(types.Receipts{{Logs: logs}})))
}

func (f foreign) reach(w *world, n uint64) {
	w.exec.SetView(chainC, executor.View{Reached: f.block(n, 0).ID(), Settled: n})
}

func (f foreign) message(n uint64) messages.Message {
	b := f.block(n, 0)
	return messages.Message{Identifier: messages.Identifier{BlockNumber: n, Timestamp: b.Time, ChainID: chainC.ID()}, PayloadHash: crypto.Keccak256Hash(b.Hash[:])}
}

// execute has an account execute the message of a block, by the first operator's pool.
func (f foreign) execute(account int, n uint64) []byte {
	tx := enginefake.Tx(accounts[account], chainA, 0, enginefake.Execute(f.message(n)))
	f.ops[0].a().engine.AddToPool(tx)
	return tx
}

func (f foreign) ask(w *world, m messages.Message) error {
	in := messages.ExecutingDescriptor{ChainID: chainA.ID(), Timestamp: uint64(w.now())}
	return w.exec.CheckAccessList(messages.EncodeAccessList([]messages.Access{m.Access()}), safety.CrossUnsafe, in)
}

// Messages wait for the level, however many there are, and hold up no others.
func TestExternalMessages(t *testing.T) {
	inSet(t, 2, 1, func(t *testing.T, s *set) {
		f, w := s.follow(), s.ops[0]
		s.setParams()
		var early [][]byte
		for account := 10; account < 20; account++ {
			early = append(early, f.execute(account, 3))
		}
		ripe := f.execute(0, 2)
		bundle := w.bundle(w.now()+30, item(w.a(), enginefake.Tx(accounts[1], chainA, 0, enginefake.Execute(f.message(3)))))
		require.Equal(t, [][]byte{ripe}, s.slot(0)[0].Transactions(chainA))
		require.NoError(t, f.ask(w, f.message(2)))
		require.ErrorIs(t, f.ask(w, f.message(3)), interop.ErrFuture)
		misplaced := f.message(3)
		misplaced.Identifier.BlockNumber = 1 << 40
		require.ErrorIs(t, f.ask(w, misplaced), executor.RuleExists)
		require.Subset(t, executor.Leading{Slot: w.exec.Begin(w.now(), nil)}.Waiting(), []common.Hash{enginefake.Hash(early[0]), enginefake.Hash(early[9])})

		f.reach(s.ops[1], 3)
		w.exec.SetView(chainC, executor.View{Reached: f.block(3, 0).ID(), Settled: 2})
		require.Empty(t, s.slot(0)[0].Steps, "the others may not be that far")
		f.reach(w, 3)
		require.Subset(t, s.slot(0)[0].Transactions(chainA), early)
		require.Equal(t, bundlepool.Executed, w.status(bundle).State)
		s.same()
	})
}

// Whatever keeps a follower from accepting a message, the leader loses one round, and goes on without that message.
func TestExternalViewsDiffer(t *testing.T) {
	for name, differ := range map[string]func(f foreign, w *world){
		"stricter level": func(f foreign, w *world) { f.reach(w, 1) },
		"client is down": func(_ foreign, w *world) { w.exec.SetView(chainC, executor.View{}) },
		"reorg":          func(f foreign, w *world) { f.add(w, f.block(2, 1)) },
		"version 1":      func(_ foreign, w *world) { w.exec.AllowExternal(false) },
	} {
		t.Run(name, func(t *testing.T) {
			inSet(t, 2, 1, func(t *testing.T, s *set) {
				f, leader, follower := s.follow(), s.ops[0], s.ops[1]
				s.setParams()
				differ(f, follower)
				tx := f.execute(0, 2)
				for _, pause := range []int{4, 8} {
					leader.a().sendPlain(1)
					var refusal *executor.MessageError
					require.ErrorAs(t, follower.seq.Verify(bg, s.propose(0)), &refusal)
					next := s.slot(0)[0].Transactions(chainA)
					require.Len(t, next, 1, "the plain transaction")
					require.NotEqual(t, tx, next[0])
					for range pause - 1 {
						require.Empty(t, s.slot(0)[0].Steps)
					}
				}
				sub := s.propose(0)
				require.Equal(t, [][]byte{tx}, sub.Transactions(chainA))
				s.commit(sub) // by a quorum without the follower
				leader.run(time.Second)
				s.same()
			})
		})
	}
}

// The verdict on a decrypted bundle does not depend on an operator's view.
func TestDecryptedBundleWithExternalMessage(t *testing.T) {
	withKey(t, 1, func(t *testing.T, s *set) {
		f, w := s.follow(), s.ops[0]
		f.reach(s.ops[1], 1)
		hash := w.encrypted(0, item(w.a(), enginefake.Tx(accounts[0], chainA, 0, enginefake.Execute(f.message(2)))))
		s.ripen()
		sub := s.propose(0)
		require.Equal(t, []sequence.VerdictKind{sequence.Failed}, verdicts(sub))
		s.agree(sub)
		require.Contains(t, w.status(hash).Failure.Reason, "send the bundle unencrypted")
	})
}
