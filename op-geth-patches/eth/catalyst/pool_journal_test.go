// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package catalyst

import (
	"bytes"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/txpool/legacypool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/params"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"
)

// journaled is a data directory whose node has upstream's default pool, as the settings of v0.1.5 leave it.
type journaled struct {
	*testing.T
	*opNode
	dir    string
	change func(*ethconfig.Config)
}

func newJournaled(t *testing.T, change func(*ethconfig.Config)) *journaled {
	t.Parallel()
	j := &journaled{T: t, dir: t.TempDir(), change: change}
	require.NoError(t, os.MkdirAll(filepath.Dir(j.path()), 0o755))
	return j
}

func (j *journaled) path() string {
	return filepath.Join(j.dir, "op", legacypool.DefaultConfig.Journal)
}

func (j *journaled) start() {
	j.opNode = startOpNode(j.T, opNodeOptions{dir: j.dir, eth: func(c *ethconfig.Config) {
		c.TxPool = legacypool.DefaultConfig
		if j.change != nil {
			j.change(c)
		}
	}})
}

func (j *journaled) stop() { require.NoError(j, j.stack.Close()) }

func (j *journaled) file() []byte {
	data, err := os.ReadFile(j.path())
	require.NoError(j, err)
	return data
}

func (j *journaled) write(parts ...[]byte) {
	require.NoError(j, os.WriteFile(j.path(), slices.Concat(parts...), 0o644))
}

func (j *journaled) send(txs ...*types.Transaction) {
	for _, tx := range txs {
		require.NoError(j, j.eth.APIBackend.SendTx(j.Context(), tx))
	}
}

func (j *journaled) has(tx *types.Transaction) bool { return j.eth.TxPool().Has(tx.Hash()) }

func (j *journaled) await(what string, done func() bool) {
	j.Helper()
	require.Eventually(j, done, 2*time.Minute, 5*time.Millisecond, what)
}

func (j *journaled) awaitAll(txs ...*types.Transaction) {
	j.Helper()
	for _, tx := range txs {
		j.await("a transaction returns", func() bool { return j.has(tx) })
	}
}

func record(t testing.TB, tx *types.Transaction) []byte {
	data, err := rlp.EncodeToBytes(tx)
	require.NoError(t, err)
	return data
}

// neverRuns is 39 KB behind a gap in its sender's nonces.
func neverRuns(i int) *types.Transaction {
	return opCall(0, uint64(1000+i), opEcho, 500_000, make([]byte, 39_000))
}

const journalBound = 10_000_000 // bytes, for one sender's queue of 2.5 MB

func TestJournalFollowsThePool(t *testing.T) {
	j := newJournaled(t, nil)
	first := opTransfer(1, 0, opRecipient(0))
	j.write(record(t, first))
	j.start()
	j.awaitAll(first)
	for i := range 800 {
		j.send(neverRuns(i))
		require.NoError(t, j.eth.TxPool().Sync())
	}
	require.Less(t, len(j.file()), journalBound)
	waiting := []*types.Transaction{first, opTransfer(2, 0, opRecipient(0)), opTransfer(2, 5, opRecipient(0)), neverRuns(0)}
	j.send(waiting[1])
	j.addTxs(waiting[2]) // as from a peer
	j.stop()
	j.start()
	j.awaitAll(waiting...)
	require.Less(t, len(j.file()), journalBound)
}

func TestJournalSurvivesACrash(t *testing.T) {
	j := newJournaled(t, nil)
	j.start()
	old := opTransfer(0, 0, opRecipient(0))
	cancel := types.MustSignNewTx(opAccounts()[0].key, opSigner, &types.DynamicFeeTx{
		ChainID: opConfig.ChainID, To: &opEcho, Gas: 30_000, GasFeeCap: big.NewInt(2e9), GasTipCap: big.NewInt(200),
	})
	j.send(old, cancel)
	atCrash := j.file()
	j.stop()
	j.write(atCrash, record(t, opTransfer(1, 0, opEcho))[:50]) // and a write that the crash has torn
	j.start()
	j.awaitAll(cancel)
	require.False(t, j.has(old))
}

func TestLargeOldJournalShrinks(t *testing.T) {
	j := newJournaled(t, nil)
	var old bytes.Buffer
	for i := range 1500 {
		old.Write(record(t, neverRuns(i)))
	}
	waiting := opTransfer(1, 0, opRecipient(0))
	j.write(old.Bytes(), record(t, waiting))
	j.start()
	j.stop() // most likely while it loads
	j.start()
	j.awaitAll(waiting)
	j.await("the journal shrinks", func() bool { return len(j.file()) < journalBound })
	_, queued := j.eth.TxPool().Stats()
	require.EqualValues(t, legacypool.DefaultConfig.AccountQueue, queued)
}

func TestJournalGoesOnAfterDamage(t *testing.T) {
	j := newJournaled(t, func(c *ethconfig.Config) { // as init has it
		c.TxPool.NoLocals = true
		c.TxPool.JournalRemote = true
	})
	before, after, later := opTransfer(0, 0, opEcho), opTransfer(1, 0, opEcho), opTransfer(2, 0, opEcho)
	j.write(record(t, before), []byte("\xbf\xff damage"), record(t, after))
	j.start()
	j.awaitAll(before, after)
	j.send(later)
	j.stop()
	j.start()
	j.awaitAll(before, after, later)
}

func TestNoJournalWhereNoneIsWanted(t *testing.T) {
	j := newJournaled(t, func(c *ethconfig.Config) { c.TxPool.NoLocals = true })
	j.start()
	j.send(opTransfer(0, 0, opEcho))
	j.stop()
	require.NoFileExists(t, j.path())
}

func TestConditionalNeverReturnsWithoutConditions(t *testing.T) {
	j := newJournaled(t, func(c *ethconfig.Config) { c.RollupSequencerTxConditionalEnabled = true })
	plain, conditional := opTransfer(0, 0, opEcho), opTransfer(1, 0, opEcho)
	conditional.SetConditional(&types.TransactionConditional{BlockNumberMax: big.NewInt(5)})
	j.start()
	j.send(plain, conditional)
	require.False(t, bytes.Contains(j.file(), record(t, conditional)), "at a crash")
	j.stop()
	require.Equal(t, record(t, plain), j.file())
	j.start()
	j.awaitAll(plain)
	j.stop()

	// After a rollback, upstream's code has added it.
	j.write(j.file(), record(t, conditional))
	j.start()
	require.Empty(t, j.file())
	require.False(t, j.has(conditional))
}

// What the pool has no room for was once answered with a hash, and kept beside the pool.
func TestFullPoolRefuses(t *testing.T) {
	j := newJournaled(t, func(c *ethconfig.Config) {
		c.TxPool.GlobalSlots = 3
		c.TxPool.GlobalQueue = 1
	})
	j.start()
	for sender := range 4 {
		j.addTxs(opTransfer(sender, 0, opEcho))
	}
	require.ErrorIs(t, j.eth.APIBackend.SendTx(t.Context(), opTransfer(4, 0, opEcho)), txpool.ErrUnderpriced)
}

type anyMessage struct{}

func (anyMessage) CheckAccessList([]common.Hash, string, map[string]any) {}

// op-node stops before op-geth, and starts after it.
func TestMessagesWaitForTheNode(t *testing.T) {
	methods := rpc.NewServer()
	require.NoError(t, methods.RegisterName("supervisor", anyMessage{}))
	var down atomic.Bool
	var missed atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			missed.Add(1)
			panic(http.ErrAbortHandler)
		}
		methods.ServeHTTP(w, r)
	}))
	t.Cleanup(node.Close)
	j := newJournaled(t, func(c *ethconfig.Config) {
		c.InteropMessageRPC = node.URL
		c.InteropMempoolFiltering = true
		c.TxPool.FilterInterval = 10 * time.Millisecond
	})
	j.start()
	j.accept(j.build(j.attrs(j.head()))) // the filter needs a block time
	plain := opTransfer(1, 0, opEcho)
	executing := opTx(0, types.DynamicFeeTx{
		To: &opEcho, Gas: 100_000, AccessList: types.AccessList{{Address: params.InteropCrossL2InboxAddress, StorageKeys: []common.Hash{{1}}}},
	})
	j.send(executing, plain)
	down.Store(true)
	j.await("the pool checks again, or has dropped it", func() bool { return missed.Load() > 20 || !j.has(executing) })
	require.True(t, j.has(executing))

	for range 2 { // the second time, it is not in the pool
		j.stop()
		j.start()
		j.awaitAll(plain)
		require.False(t, j.has(executing))
	}
	down.Store(false)
	j.awaitAll(executing)
}
