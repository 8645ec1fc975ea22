package gateway

import (
	"context"
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/door"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

func (w *world) trials() (n int) {
	w.locked(func() { n = w.asked["offer"] })
	return n
}

func (w *world) triesPlain() {
	w.locked(func() { w.tried = &engine.Tried{Ran: true, InTurn: true, Succeeded: true} })
}

func TestKnownTransactionIsNotTriedAgain(t *testing.T) {
	w, tx := newWorld(t), newTx(0, 10)
	w.triesPlain()
	w.set("eth_getTransactionByHash", map[string]any{"blockNumber": nil})
	done, err := w.gateway.measurers[0].Payers.awaitCopies(t.Context(), &signed{Transaction: tx})
	require.NoError(t, err)
	var copies errgroup.Group
	for range 3 {
		copies.Go(func() error { return w.send(tx) })
	}
	require.NoError(t, w.send(newTx(1, 10)), "another does not wait for it")
	require.Equal(t, 1, w.trials())
	done()
	require.NoError(t, copies.Wait())
	require.Equal(t, 2, w.trials())
	require.Equal(t, 2, w.forwarded(), "the client has the answer")

	w.set("eth_getTransactionByHash", nil)
	require.NoError(t, w.send(tx))
	require.Equal(t, 3, w.trials(), "the mempool has dropped it, and it may be remote by now")
}

func TestCreditComesWithTheBlock(t *testing.T) {
	book := credit.NewBook(time.Now)
	payers := NewPayers(book)
	w, tx := newWorld(t, func(cfg *Config) { cfg.Payers = payers }), newTx(0, 10)
	w.triesPlain()
	require.NoError(t, w.send(tx))
	next := credit.Work{user: 100_000}
	require.Positive(t, book.Uncovered(credit.Sends, next))
	payers.SubblockCommitted(slots.Committed{Results: [][]engine.TxResult{{{Hash: common.Hash{1}}, {Hash: tx.Hash(), GasUsed: 30_000}}}})
	require.Zero(t, book.Uncovered(credit.Sends, next))
	require.Positive(t, book.Uncovered(credit.Attempts, next))
}

// refusals has the classes of the gate's.
type refusals chan overload.Class

func (r refusals) Refused(_ string, of overload.Class) { r <- of }
func (refusals) Budget(string, float64)                {}

func TestTrialThatNobodyPaysForWaitsAmongSimulations(t *testing.T) {
	var gate *overload.Gate
	payers, refused := NewPayers(nil), make(refusals, 1)
	w := newWorld(t, func(cfg *Config) {
		gate = overload.New(cfg.Clock, 1, []string{chainA.String()}, refused)
		cfg.Payers, cfg.Door = payers, door.New(door.Config{Gate: gate, Clock: cfg.Clock})
	})
	w.triesPlain()
	payers.SubblockCommitted(slots.Committed{Blocks: []slots.CommittedBlock{{Chain: chainA, Header: engine.Header{BaseFee: big.NewInt(20)}}}})
	require.NoError(t, w.send(newTx(0, 19)), "it may wait for the base fee to fall")

	for range 3 {
		require.NoError(t, gate.Visit(chainA.String(), "").Enter(t.Context(), overload.Read, 0))
	}
	require.NoError(t, w.send(newTx(1, 20)), "a send passes reads")
	failed := make(chan error)
	go func() { failed <- w.send(newTx(2, 19)) }()
	wait.Until(t, func() bool {
		w.clock.AdvanceTime(time.Second)
		return len(refused) > 0
	})
	require.Equal(t, overload.Simulation, <-refused)
	require.ErrorContains(t, <-failed, "overloaded")
	require.Equal(t, 2, w.trials())
}

func TestHeavyTrialsHavePlaces(t *testing.T) {
	w := newWorld(t)
	w.triesPlain()
	end, taken := make(chan struct{}), make(chan struct{})
	for range usualPlaces() {
		go func() {
			_ = w.link().trials.Do(t.Context(), func() error {
				taken <- struct{}{}
				<-end
				return nil
			})
		}()
		<-taken
	}
	require.NoError(t, w.send(newTx(0, 10)), "a light one needs none")

	heavy := types.MustSignNewTx(key, types.LatestSignerForChainID(chainA.ID().ToBig()), &types.DynamicFeeTx{Nonce: 1, Gas: lightGas + 1})
	raw, err := heavy.MarshalBinary()
	require.NoError(t, err)
	ctx, hangUp := context.WithCancel(t.Context())
	hangUp()
	_, err = (&eth{server: w.gateway.measurers[0]}).SendRawTransaction(ctx, hexutil.Bytes(raw))
	require.ErrorContains(t, err, "trials of heavy transactions are running")
	require.Equal(t, 1, w.trials())
	close(end)
}
