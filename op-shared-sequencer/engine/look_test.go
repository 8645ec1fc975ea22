package engine_test

import (
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// Answers about transactions follow the head and the pool.
func TestLook(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, r *rig) {
		who := r.chain.Accounts[0].Addr
		txs := [][]byte{r.chain.Transfer(0, 0, to(1)), r.chain.Transfer(0, 1, to(1)), r.chain.Transfer(0, 2, to(1))}
		look := func(time uint64, nonce uint64, pooled ...bool) {
			t.Helper()
			var balance hexutil.Big
			require.NoError(t, r.call(&balance, "eth_getBalance", who, "latest"))
			var sent []engine.Sent
			want := &engine.Looked{Time: time}
			for i, raw := range txs {
				sent = append(sent, engine.Sent{Hash: enginetest.Decode(t, raw).Hash(), Sender: who})
				want.Transactions = append(want.Transactions, engine.Seen{Nonce: nonce, Balance: balance.ToInt(), Pooled: pooled[i]})
			}
			sent, want.Transactions = append(sent, engine.Sent{Hash: common.Hash{1}, Sender: to(99)}), append(want.Transactions, engine.Seen{Balance: new(big.Int)})
			got, err := r.e.Look(ctxFor(t), sent)
			require.NoError(t, err)
			require.Equal(t, asJSON(t, want), asJSON(t, got))
		}
		before := func(nonce uint64, want ...[]byte) {
			t.Helper()
			got, err := r.e.PoolBefore(ctxFor(t), who, nonce)
			require.NoError(t, err)
			require.Len(t, got, len(want))
			for i, raw := range want {
				require.Equal(t, raw, got[i])
			}
		}
		find := func(want ...engine.Found) {
			t.Helper()
			var hashes []common.Hash
			for _, raw := range txs {
				hashes = append(hashes, enginetest.Decode(t, raw).Hash())
			}
			got, err := r.e.Find(ctxFor(t), append(hashes, common.Hash{1}))
			require.NoError(t, err)
			require.Equal(t, append(want, engine.Found{}), got)
		}
		look(enginetest.GenesisTime, 0, false, false, false)
		find(engine.Found{}, engine.Found{}, engine.Found{})
		before(9)
		r.addToPool(txs[1]) // with a gap before it
		look(enginetest.GenesisTime, 0, false, true, false)
		before(9)
		r.addToPool(txs[0], txs[2])
		look(enginetest.GenesisTime, 0, true, true, true)
		find(engine.Found{Raw: txs[0]}, engine.Found{Raw: txs[1]}, engine.Found{Raw: txs[2]})
		before(0)
		before(2, txs[0], txs[1])
		before(9, txs...)
		s := r.open()
		r.execute(s, false, txs[0])
		look(enginetest.GenesisTime, 0, true, true, true)
		r.seal(s)
		wait.Until(t, func() bool {
			left, err := r.executable()
			return err == nil && len(left) == 2
		})
		look(enginetest.GenesisTime+1, 1, false, true, true)
		find(engine.Found{Raw: txs[0], Block: 1}, engine.Found{Raw: txs[1]}, engine.Found{Raw: txs[2]})
		wait.Until(t, func() bool { // a mirror of the pool may have the first for a moment longer
			left, err := r.e.PoolBefore(ctxFor(t), who, 9)
			return err == nil && len(left) == 2
		})
		before(9, txs[1:]...)

		none, err := r.e.Look(ctxFor(t), nil)
		require.NoError(t, err)
		require.Empty(t, none.Transactions)
	})
}
