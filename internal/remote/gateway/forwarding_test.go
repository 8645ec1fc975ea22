package gateway

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// sendsOf returns the errors of all methods that send a transaction.
func (w *world) sendsOf(tx *types.Transaction) []error {
	raw, err := tx.MarshalBinary()
	require.NoError(w.t, err)
	return []error{
		w.fails("eth_sendRawTransaction", hexutil.Bytes(raw)),
		w.fails("eth_sendRawTransactionSync", hexutil.Bytes(raw), 1),
		w.fails("eth_sendRawTransactionConditional", hexutil.Bytes(raw), object{}),
	}
}

// probes is the key of the client's answer to a probe.
var probes = fmt.Sprintf("eth_sendRawTransaction %x", probeRecipient)

func newFollower(t *testing.T) *world {
	w := newWorld(t, func(c *Config) { c.Follower = true })
	w.locked(func() { w.tried = &engine.Tried{Ran: true, InTurn: true} })
	return w
}

func TestFollowerTakesPlainTransactionsOnlyIfItsClientForwards(t *testing.T) {
	for name, c := range map[string]struct {
		answer  any
		refusal string
	}{
		"op-geth keeps them":   {errors.New("insufficient funds for gas * price + value: balance 0, tx cost 3, overshot 3"), "--forward-to"},
		"op-reth keeps them":   {errors.New("insufficient funds for gas * price + value: have 0 want 3"), "--forward-to"},
		"it has no mempool":    {common.Hash{}, "--forward-to"},
		"its operator is down": {errors.New(`Post "https://operator.internal": connection refused`), "try again"},
		"it is down":           {status(http.StatusBadGateway), "try again"},
		"a gateway answers":    {errProbe, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFollower(t)
			w.set(probes, c.answer)
			for _, err := range w.sendsOf(newTx(0, 10)) {
				if c.refusal == "" {
					require.NoError(t, err)
					continue
				}
				require.ErrorContains(t, err, c.refusal)
				require.NotContains(t, err.Error(), "operator.internal")
			}
			require.Equal(t, 1, w.forwarded(), "one probe serves all")

			w.locked(func() { w.tried.Reaches = true })
			require.NoError(t, w.send(newTx(0, 100)), "a remote one goes to the operators by gossip")
		})
	}
}

func TestFollowerFollowsItsClientsSettings(t *testing.T) {
	w := newFollower(t)
	w.set(probes, errors.New("insufficient funds"))
	require.ErrorContains(t, w.send(newTx(0, 10)), "--forward-to")

	w.locked(func() { w.forwards = true }) // to an operator's client, which answers as a mempool
	w.clock.AdvanceTime(identityRetry)
	require.NoError(t, w.send(newTx(0, 10)))

	w.locked(func() { w.forwards = false })
	w.clock.AdvanceTime(forwardingTime)
	require.ErrorContains(t, w.send(newTx(0, 10)), "--forward-to")
}

func TestFollowerWithAnOperatorsClient(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.Follower = true })
	require.NoError(t, w.send(newTx(0, 10)))
	require.Equal(t, 1, w.forwarded())
}

// The gateways of earlier releases know no probes, and refuse them as they do any remote transaction of an empty account.
func TestGatewaysRefuseProbesInTheirOwnWords(t *testing.T) {
	for _, optedIn := range [][]sequence.ChainID{{chainA}, nil} {
		operator := newWorld(t)
		operator.pool.SetSyncChains(optedIn)
		probe, err := operator.gateway.measurers[0].newProbe()
		require.NoError(t, err)
		require.ErrorContains(t, operator.send(probe.Transaction), gatewaysWords)
		require.Zero(t, operator.forwarded())
	}
	operator := newWorld(t)
	operator.set("eth_getBalance", "0x0")
	operator.set("eth_createAccessList", touchesWant)
	require.ErrorContains(t, operator.send(newTx(0, 10)), gatewaysWords)
}

func TestNodeWithoutAWayToALeaderTakesNothing(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.Leaderless = func(sequence.ChainID) string { return "the chain has left" } })
	for _, list := range []object{{}, touchesWant} {
		w.set("eth_createAccessList", list)
		for _, err := range w.sendsOf(newTx(0, 10)) {
			require.ErrorContains(t, err, "takes no transactions for chain 901, as the chain has left")
		}
	}
	require.Zero(t, w.forwarded())
	require.Empty(t, w.pool.Pending(now))
	require.Equal(t, "0x64", w.ask("eth_blockNumber"), "reads go on")
}
