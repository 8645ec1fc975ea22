package excess

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/gorilla/websocket"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// The figures of this file are those of docs/limits.md, spec/gateway.md and spec/resources.md.

// way is to a path, by one transport.
type way struct {
	url string
	by  carriage
}

func bothWays(urls ...string) (all []way) {
	for _, url := range urls {
		all = append(all, way{url, overHTTP}, way{url, overSocket})
	}
	return all
}

func all(code, answers int) func(*outcome) bool {
	return func(o *outcome) bool { return o.count(code) == answers && len(o.answers) == answers }
}

// RevertingBatch sends 20 calls that end with 4 MB each. Whether they return or revert, the answer is cut off near its limit.
func (n *Node) RevertingBatch(ctx context.Context) error {
	const calls, bytes, digits = 20, 4_000_000, 8_000_000
	var faults []error
	for _, w := range append(bothWays(n.gateway, n.client), way{n.wallet, overHTTP}) {
		limit := 25_000_000
		if w.url == n.wallet {
			limit = 10 << 20
		}
		whole := 1 + limit/digits // the last one goes past the limit
		for code, contract := range map[int]common.Address{0: returner, codeReverted: reverter} {
			faults = append(faults, expect(ctx, "the batch is cut off", w.by.times(calls), w.url, callOf("eth_call", ending(contract, bytes), "latest"), func(o *outcome) bool {
				return o.count(code) == whole && o.count(codeCutOff) == calls-whole
			}))
		}
	}
	n.reportPeaks("reverting batches")
	return errors.Join(faults...)
}

// HugeNumbers sends a chain ID of 2 MiB to the gateway and to op-geth. Then each method that takes a transaction gets each number
// at a length that passes the limits on size. Only an error that has no number in decimal can be short.
func (n *Node) HugeNumbers(ctx context.Context) error {
	ones := func(bytes int) *big.Int { return new(big.Int).SetBytes([]byte(strings.Repeat("\x7f", bytes))) }
	encode := func(inner types.TxData) hexutil.Bytes { return must.Get(types.NewTx(inner).MarshalBinary()) }
	var faults []error
	refuses := func(url string, what call) {
		faults = append(faults, expect(ctx, "the error is short", overHTTP, url, what, func(o *outcome) bool {
			return o.count(0)+o.count(codeCrashed)+o.count(codeNoMethod) == 0 && o.bytes < 400
		}))
	}
	for _, url := range []string{n.gateway, n.client} {
		refuses(url, callOf("eth_sendRawTransaction", encode(&types.DynamicFeeTx{ChainID: ones(2 << 20), Gas: 21_000, To: &returner, R: common.Big1, S: common.Big1})))
	}
	huge, chain := ones(30<<10), new(big.Int).SetUint64(home)
	signed := func(tx *types.DynamicFeeTx) hexutil.Bytes {
		tx.Gas, tx.To, tx.Nonce = 100_000, &returner, 1
		return must.Get(types.MustSignNewTx(n.rich.Key, types.LatestSignerForChainID(chain), tx).MarshalBinary())
	}
	fee := big.NewInt(20e9)
	unsigned := func(id, v, r, s *big.Int) hexutil.Bytes {
		return encode(&types.DynamicFeeTx{ChainID: id, Gas: 100_000, GasFeeCap: fee, GasTipCap: fee, To: &returner, V: v, R: r, S: s})
	}
	one := common.Big1
	faults = append(faults, result(ctx, nil, n.wallet, callOf("session_open")))
	for _, raw := range []hexutil.Bytes{
		unsigned(huge, one, one, one), unsigned(chain, huge, one, one), unsigned(chain, one, huge, one), unsigned(chain, one, one, huge),
		encode(&types.LegacyTx{Gas: 100_000, GasPrice: fee, To: &returner, V: huge, R: one, S: one}),
		signed(&types.DynamicFeeTx{GasFeeCap: fee, GasTipCap: fee, Value: huge}), signed(&types.DynamicFeeTx{GasFeeCap: huge, GasTipCap: fee}),
		signed(&types.DynamicFeeTx{GasFeeCap: fee, GasTipCap: huge}),
	} {
		for _, url := range []string{n.gateway, n.client, n.wallet} {
			refuses(url, callOf("eth_sendRawTransaction", raw))
		}
		refuses(n.client, callOf("eth_sendRawTransactionSync", raw))
		refuses(n.gateway, callOf("eth_sendRawTransactionSync", raw))
		refuses(n.gateway, callOf("eth_sendRawTransactionConditional", raw, object{}))
		for _, method := range []string{"sharedseq_sendBundle", "sharedseq_simulateBundle"} {
			refuses(n.sequencer, callOf(method, object{"items": []client.ItemArgs{client.Transaction(home, raw)}}))
		}
	}
	for _, method := range []string{"sharedseq_sendIntent", "sharedseq_simulateIntent"} {
		refuses(n.sequencer, callOf(method, object{"user": returner, "fee": huge.String()}))
	}
	refuses(n.gateway, callOf("eth_call", object{"to": returner, "chainId": (*hexutil.Big)(huge)}))
	return errors.Join(faults...)
}

// Limits has a request at each limit served, and one past it refused.
func (n *Node) Limits(ctx context.Context) error {
	var faults []error
	holds := func(claim string, w way, what call, right func(*outcome) bool) {
		faults = append(faults, expect(ctx, claim, w.by, w.url, what, right))
	}
	cheap := map[string]call{n.sequencer: callOf("sharedseq_suggestTips"), n.gateway: callOf("eth_accounts"), n.wallet: callOf("eth_chainId")}
	ways := append(bothWays(n.sequencer, n.gateway), way{n.wallet, overHTTP})
	for _, w := range ways {
		calls := 1000
		if w.url == n.wallet {
			calls = 100
		}
		holds("a full batch is served", way{w.url, w.by.times(calls)}, cheap[w.url], all(0, calls))
		holds("a longer one is refused", way{w.url, w.by.times(calls + 1)}, cheap[w.url], all(codeBatchTooLong, 1))
		w.by.size = 5<<20 + 1
		o, err := w.by.send(ctx, w.url, cheap[w.url])
		if err != nil || o.status != http.StatusRequestEntityTooLarge && o.status != websocket.CloseMessageTooBig {
			faults = append(faults, fmt.Errorf("a request of over 5 MiB at %s, %+v, got %v, %v", w.url, w.by, o, err)) //nolint:errorlint // it may be nil
		}
	}
	drawn := ways[n.dice.IntN(len(ways))]
	drawn.by.size = 5 << 20
	holds("a request of 5 MiB is served", drawn, cheap[drawn.url], all(0, 1))

	for _, w := range bothWays(n.sequencer) {
		holds("256 turns are listed", w, callOf("sharedseq_leaderSchedule", "0x100"), all(0, 1))
		holds("no more are", w, callOf("sharedseq_leaderSchedule", "0x101"), all(codeInvalidParams, 1))
		holds("a bundle may have 32 items", w, callOf("sharedseq_simulateBundle", n.bundleOf(32, 0)), func(o *outcome) bool { return o.count(client.CodeInvalidBundle) == 0 })
		holds("it may have no more", w, callOf("sharedseq_simulateBundle", n.bundleOf(33, 0)), all(client.CodeInvalidBundle, 1))
		holds("a transaction of over 128 KB is refused", w, callOf("sharedseq_sendBundle", n.bundleOf(1, 128<<10)), all(client.CodeInvalidBundle, 1))
	}
	receipts := func(hashes int) call {
		return callOf("sharedseq_subscribe", "receipts", object{"chainId": home, "transactionHashes": make([]common.Hash, hashes)})
	}
	socket := way{n.sequencer, overSocket}
	holds("a subscription may name 256 transactions", socket, receipts(256), all(0, 1))
	holds("it may name no more", socket, receipts(257), all(codeInvalidParams, 1))
	for url, what := range map[string]call{n.gateway: callOf("eth_subscribe", "logs", object{"address": reverter}), n.sequencer: callOf("sharedseq_subscribe", "bundles")} {
		holds("1,024 subscriptions are served", way{url, carriage{socket: true, batch: 515, messages: 1}}, what, func(o *outcome) bool {
			return o.count(0) <= 1024 && o.count(0) >= 1023 && o.count(0)+o.count(client.CodeSubscription) == 1030 // the one above may be ending
		})
	}
	for session := range 1024 {
		holds("1,024 sessions are opened", way{n.walletOf(session), overHTTP}, callOf("session_open"), all(0, 1))
	}
	holds("no more are", way{n.walletOf(1024), overHTTP}, callOf("session_open"), all(client.CodePoolFull, 1))

	holds("a revert's long reason is only in its data", way{n.wallet, overHTTP}, callOf("eth_call", ending(explainer, 2e6), "latest"), func(o *outcome) bool {
		return o.count(codeReverted) == 1 && o.bytes < 2*2e6+64<<10
	})
	holds("a simulation has no answer of over 16 MiB", way{n.gateway, overSocket}, simulation(returner, 200_000, 170), func(o *outcome) bool {
		return o.says("simulate fewer")
	})
	n.reportPeaks("limits")
	return errors.Join(faults...)
}

func simulation(contract common.Address, bytes, calls int) call {
	var all []object
	for range calls {
		all = append(all, ending(contract, bytes))
	}
	return callOf("eth_simulateV1", object{"blockStateCalls": []object{{"calls": all}}}, "latest")
}
