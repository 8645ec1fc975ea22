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
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/eth"
	"github.com/ethereum/go-ethereum/internal/largeanswer"
	"github.com/ethereum/go-ethereum/node"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type simulatedBlock struct {
	BaseFeePerGas *hexutil.Big
	Transactions  []struct{ From common.Address }
	Calls         []struct{ Status hexutil.Uint64 }
}

// simulate asks eth_simulateV1 for full transactions. Blocks are JSON.
func (n *opNode) simulate(validation bool, blocks string) (out []simulatedBlock, err error) {
	request := fmt.Sprintf(`{"returnFullTransactions":true,"validation":%t,"blockStateCalls":[%s]}`, validation, blocks)
	err = n.stack.Attach().Call(&out, "eth_simulateV1", json.RawMessage(request))
	return out, err
}

// simulatedCall is a block with one call by the first account, which has further members.
func simulatedCall(members string) string {
	return fmt.Sprintf(`{"calls":[{"from":"%s","gas":"0x30000","maxFeePerGas":"0xffff",%s}]}`, opAccounts()[0].addr, members)
}

var toEcho = fmt.Sprintf(`"to":"%s"`, opEcho)

func TestSimulatedTransactionsHaveSenders(t *testing.T) {
	t.Parallel()
	blocks, err := startOpNode(t, opNodeOptions{}).simulate(false, simulatedCall(toEcho))
	require.NoError(t, err)
	require.Equal(t, opAccounts()[0].addr, blocks[0].Transactions[0].From)
}

// With validation, simulated blocks have the base fees that the chain's own then get.
func TestSimulatedBaseFees(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	blocks, err := n.simulate(true, `{},{},`+simulatedCall(toEcho))
	require.NoError(t, err)
	require.Len(t, blocks, 3)
	require.EqualValues(t, 1, blocks[2].Calls[0].Status)
	for _, simulated := range blocks {
		attrs := n.attrs(n.head())
		attrs.NoTxPool = true
		n.accept(n.build(attrs))
		require.Equal(t, n.head().BaseFee, simulated.BaseFeePerGas.ToInt())
	}
}

// Jovian changes the form in which a header has the parameters of the base fee.
func TestSimulationAcrossJovian(t *testing.T) {
	t.Parallel()
	config, jovian := *opConfig, opGenesis+20
	config.JovianTime, config.KarstTime, config.LagoonTime = &jovian, nil, nil
	blocks, err := startOpNode(t, opNodeOptions{config: &config}).simulate(true, `{},{},{}`)
	require.NoError(t, err)
	require.EqualValues(t, 990, blocks[2].BaseFeePerGas.ToInt().Uint64(), "1000, less a 250th for each empty block")
}

func TestSimulationRefusesImpossibleBlocks(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	hashes := fmt.Sprintf(`"blobVersionedHashes":["%s"]`, common.Hash{1})
	for block, reason := range map[string]string{
		`{"blockOverrides":{"difficulty":"0x1"}}`: "difficulty must be zero",
		simulatedCall(hashes + "," + toEcho):      "has no blob transactions",
		simulatedCall(hashes):                     "has no blob transactions",
		simulatedCall(`"authorizationList":[]`):   `needs "to"`,
	} {
		_, err := n.simulate(false, block)
		assert.ErrorContains(t, err, reason, block)
	}
	_, err := n.simulate(false, `{"blockOverrides":{"difficulty":"0x0"}}`)
	require.NoError(t, err)
}

func TestSimulationsAnswerIsBounded(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	for what, code := range map[string]string{ // each makes about half a megabyte of JSON
		"outputs": "0x620400005ff3", "reverts": "0x620400005ffd", "logs": "0x5b5f5fa06127105a1160005700",
	} {
		calls := func(count int) string {
			call := fmt.Sprintf(`{%s,"gas":"0x9c400"}`, toEcho)
			return fmt.Sprintf(`{"blockOverrides":{"gasLimit":"0x4000000"},"stateOverrides":{"%s":{"code":%q}},"calls":[%s%s]}`,
				opEcho, code, strings.Repeat(call+",", count-1), call)
		}
		_, err := n.simulate(false, calls(2))
		require.NoError(t, err, what)
		_, err = n.simulate(false, calls(40))
		require.ErrorContains(t, err, "more than 16 MiB: simulate fewer calls", what)
	}
}

func TestLongReasonIsOnlyInTheData(t *testing.T) {
	t.Parallel()
	n := startOpNode(t, opNodeOptions{})
	const size = 64 << 10
	revert := hexutil.MustDecode(fmt.Sprintf("0x08c379a0%064x%064x%s", 32, size, strings.Repeat("01", size)))
	for _, method := range []string{"eth_call", "eth_estimateGas"} {
		err := n.stack.Attach().Call(nil, method, map[string]any{"to": opFail, "input": hexutil.Bytes(revert)})
		require.ErrorContains(t, err, "execution reverted: \x01\x01", method)
		require.Less(t, len(err.Error()), size/8, method)
		require.Equal(t, hexutil.Encode(revert), err.(rpc.DataError).ErrorData(), method)
	}
}

func TestLargeAnswersWaitForATurn(t *testing.T) {
	n := startOpNode(t, opNodeOptions{register: func(stack *node.Node, backend *eth.Ethereum) { RegisterSessions(stack, backend, DefaultSessionConfig) }})
	for range max(runtime.GOMAXPROCS(0)/2, 1) {
		other, cancel := context.WithCancel(t.Context())
		defer cancel()
		defer largeanswer.Track(other)()
		require.NoError(t, largeanswer.Await(other, 1<<20))
	}
	ask := func(watched bool) error {
		ctx, giveUp := context.WithTimeout(t.Context(), 3*time.Second)
		defer giveUp()
		params := []any{common.Address{}, map[string]any{"to": opEcho}, "latest", map[common.Address]any{
			opEcho: map[string]string{"code": "0x621000005ff3"},
		}}
		if watched {
			return n.stack.Attach().CallContext(ctx, nil, "engine_watchCall", params...)
		}
		return n.stack.Attach().Call(nil, "eth_call", params[1:]...)
	}
	require.NoError(t, ask(false), "the operator's own call")
	require.ErrorIs(t, ask(true), context.DeadlineExceeded, "a gateway's user")
}
