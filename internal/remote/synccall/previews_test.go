package synccall_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// foreseen is a call in the result of eth_simulateV1.
type foreseen struct {
	Status, GasUsed hexutil.Uint64
	ReturnData      hexutil.Bytes
	Logs            []*types.Log
	Error           struct {
		Code int
		Data string
	}
}

func (n *node) simulate(chain uint64, options object, block any) (blocks []struct{ Calls []foreseen }, _ error) {
	err := n.rpcOf(chain).Client().Call(&blocks, "eth_simulateV1", options, block)
	return blocks, err
}

func inBlocks(blocks ...[]object) object {
	var all []object
	for _, calls := range blocks {
		all = append(all, object{"calls": calls})
	}
	return object{"blockStateCalls": all}
}

// deeds are what a preview and a receipt have in common.
func deeds(status uint64, logs []*types.Log) string {
	out := fmt.Sprint(status)
	for _, l := range logs {
		out += fmt.Sprintf("\n%s %s %x", l.Address, l.Topics, l.Data)
	}
	return out
}

// previews is a round of TestGatewayIsLikeOneChain. A user previews transactions, and a read in a further block, and then sends them.
func (o *twins) previews() {
	grant, redeem := o.grantAndRedeem()
	redeem.from = grant.from
	orders := []order{grant, redeem}
	for range 2 + o.rng.Intn(5) {
		tx := o.draw(grant.from, 0, append(slices.Clone(anyApp), fallsBack, trades, trades)...)
		orders = slices.Insert(orders, o.rng.Intn(len(orders)+1), tx)
	}
	var calls []object
	for _, tx := range orders {
		calls = append(calls, object{"from": tx.from.Addr, "to": tx.to, "data": hexutil.Bytes(tx.call().Data), "gas": hexutil.Uint64(tx.gas)})
	}
	count := object{"to": counts}
	options, block := inBlocks(calls, []object{count}), []any{"latest", o.headNumber()}[o.rng.Intn(2)]
	same(o, "the preview", func(chain uint64) (out []string) {
		for _, b := range must(o.simulate(chain, options, block)) {
			for _, c := range b.Calls {
				out = append(out, fmt.Sprint(deeds(uint64(c.Status), c.Logs), c.ReturnData, c.Error))
			}
		}
		return out
	})
	preview := must(o.simulate(chainA, options, block))
	for i := range orders {
		orders[i].nonce = uint64(i)
		o.send(orders[i])
	}
	o.settle()
	receipts := map[uint64]bool{} // by block
	for _, tx := range orders {
		receipts[o.receipt(tx.signed(chainA)).BlockNumber.Uint64()] = true
	}
	for i, tx := range orders {
		if r, c := o.receipt(tx.signed(chainA)), preview[0].Calls[i]; tx.to != trades || len(receipts) == 1 { // it acts once in a block
			require.Equal(o.t, deeds(r.Status, r.Logs), deeds(uint64(c.Status), c.Logs), "transaction %d to %s", i, tx.to)
		}
	}
	require.Equal(o.t, must(o.gateway.CallContract(o.ctx, order{to: counts}.call(), nil)), []byte(preview[1].Calls[0].ReturnData))
}

// readsBalance is a call that returns an account's ether.
func readsBalance(of common.Address) object {
	return object{"data": hexutil.Bytes(program.New().Push(of).Op(vm.BALANCE, vm.PUSH0, vm.MSTORE).Return(0, 32).Bytes())}
}

// From a seed, call trees with callbacks, ether, reverts and aborts are previewed in a row, and then sent.
func TestPreviewIsWhatTransactionsDo(t *testing.T) {
	for _, seed := range testflags.Seeds(2) {
		n, rng := newNode(t, 0).withActors(), rand.New(rand.NewSource(seed))
		remote := 0
		for _, from := range wallets[:8] {
			var calls []object
			var txs []*types.Transaction
			for nonce := range uint64(3) {
				g := &grower{Rand: rng, chains: 2, calls: 1 + rng.Intn(4), salt: rng.Uint32() / 2}
				to := actorOf(chainB, rng.Intn(2))
				steps := []step{pay(to, ether, 1+rng.Uint32()%1000, g.body(chainB, 1, nil, false)...).catching([]uint8{uncaught, bare}[rng.Intn(2)])}
				data := call(a, byProxies(chainA, steps...)...).input()
				calls = append(calls, object{"from": from.Addr, "to": a.Address, "data": hexutil.Bytes(data), "gas": hexutil.Uint64(3e6)})
				txs = append(txs, types.MustSignNewTx(from.Key, types.LatestSignerForChainID(wide(chainA)), &types.DynamicFeeTx{
					Nonce: nonce, To: &a.Address, Data: data, Gas: 3e6, GasTipCap: wide(params.GWei), GasFeeCap: wide(2 * params.GWei),
				}))
			}
			preview := must(n.simulate(chainA, inBlocks(calls, []object{readsBalance(a.Address), readsBalance(from.Addr)}), "latest"))
			require.Equal(t, wide(3.5*params.Ether), new(big.Int).SetBytes(preview[1].Calls[1].ReturnData), "a preview pays for no gas, and gets none")
			for i, tx := range txs {
				require.NoError(t, n.send(tx))
				n.block()
				r, c := n.receipt(tx), preview[0].Calls[i]
				require.Equal(t, deeds(r.Status, r.Logs), deeds(uint64(c.Status), c.Logs), "seed %d, %s, transaction %d", seed, from.Addr, i)
				require.InEpsilon(t, r.GasUsed, uint64(c.GasUsed), 0.05)
				if r.TransactionIndex > 1 {
					remote++
				}
			}
			require.Equal(t, must(n.gateway.BalanceAt(n.ctx, a.Address, nil)), new(big.Int).SetBytes(preview[1].Calls[0].ReturnData))
		}
		require.Greater(t, remote, 3, "too few have had a bracket")
	}
}

func TestPreviewSpendsEtherFromAnotherChain(t *testing.T) {
	n, poor := newNode(t, 0).withActors(), actorOf(chainA, 1)
	fetch := call(a, byProxies(chainA, call(b, pay(poor, ether, 500)))...).input()
	options := inBlocks([]object{{"to": a.Address, "data": hexutil.Bytes(fetch)}, {"from": poor.Address, "to": common.Address{9}, "value": hexutil.Uint64(funds + 500)}})
	require.EqualValues(t, 1, must(n.simulate(chainA, options, "latest"))[0].Calls[1].Status)
	_, err := n.simulate(chainA, inBlocks([]object{{"from": common.Address{8}, "to": common.Address{9}, "value": "0x1"}}), "latest")
	require.ErrorContains(t, err, "insufficient funds")
}

func TestPreviewWithOverrides(t *testing.T) {
	n, helper, key := newNode(t, 0), common.Address{0xcc}, common.Hash{31: 2}
	var got [2][]string
	for i, chain := range []uint64{single, chainA} {
		redeem, viaHelper := object{"to": redeems, "data": key}, object{"to": helper}
		granted := object{key.Hex(): common.Hash{31: 1}}
		for _, b := range must(n.simulate(chain, object{"blockStateCalls": []object{
			{"calls": []object{redeem, viaHelper}, "stateOverrides": object{helper.Hex(): object{"code": hexutil.Bytes(apps(chain)[counts].Bytes())}}},
			{"calls": []object{redeem, viaHelper}, "stateOverrides": object{redeems.Hex(): object{"stateDiff": granted}}},
			{"calls": []object{redeem, {"to": broken, "gas": "0x10000"}}, "stateOverrides": object{redeems.Hex(): object{"state": object{}}}},
			{"calls": []object{redeem, readsBalance(helper)}, "stateOverrides": object{redeems.Hex(): object{"state": granted}, helper.Hex(): object{"balance": "0x7"}}},
		}}, "latest")) {
			for _, c := range b.Calls {
				got[i] = append(got[i], fmt.Sprint(c.Status, c.ReturnData, c.Error.Code))
			}
		}
	}
	require.Equal(t, got[0], got[1])
}

func TestWhatPreviewsRefuse(t *testing.T) {
	n := newNode(t, 0)
	for name, change := range map[string]func(options, block, call object){
		"validation":        func(options, _, call object) { options["validation"], call["maxFeePerGas"] = true, "0x3b9aca00" },
		"traceTransfers":    func(options, _, _ object) { options["traceTransfers"] = true },
		"blockOverrides":    func(_, block, _ object) { block["blockOverrides"] = object{"prevRandao": common.Hash{1}} },
		`"storage"`:         func(_, block, _ object) { block["stateOverrides"] = object{counter.Hex(): object{"storage": object{}}} },
		`"blockOverride"`:   func(_, block, _ object) { block["blockOverride"] = object{"time": "0xffffffff"} },
		"gasPrice":          func(_, _, call object) { call["gasPrice"] = "0x1" },
		"16777216":          func(_, _, call object) { call["gas"] = "0x1000001" },
		"at most 256 calls": func(_, block, call object) { block["calls"] = slices.Repeat([]object{call}, 257) },
	} {
		for to, isRemote := range map[common.Address]bool{staysPut: false, counts: true, strays: true} {
			call := object{"from": wallets[0].Addr, "to": to, "gas": "0x20000"}
			block := object{"calls": []object{call}}
			options := object{"blockStateCalls": []object{block}}
			change(options, block, call)
			_, err := n.simulate(chainA, options, "latest")
			if isRemote {
				require.ErrorContains(t, err, name)
			} else {
				require.NoError(t, err, "the client serves %s", name)
			}
		}
	}
	blocks := must(n.simulate(chainA, inBlocks([]object{{"to": enginetest.Fail}, {"to": refuses}}), "latest"))
	require.Equal(t, blocks[0].Calls[0].Error, blocks[0].Calls[1].Error, "the callee's revert")
}

// A call sees the block that the client would give it, also if another call of the preview is remote.
func TestBlockOfAPreview(t *testing.T) {
	n, code := newNode(t, 0), program.New()
	opcodes := []vm.OpCode{vm.BASEFEE, vm.GASPRICE, vm.PREVRANDAO, vm.NUMBER, vm.TIMESTAMP, vm.COINBASE, vm.GASLIMIT, vm.BLOBBASEFEE, vm.CHAINID}
	for i, op := range opcodes {
		code.Op(op).Push(32 * i).Op(vm.MSTORE)
	}
	looks := object{"data": hexutil.Bytes(code.Return(0, 32*len(opcodes)).Bytes()), "gas": "0x100000"}
	seenAfter := func(to common.Address) (seen []hexutil.Bytes) {
		for _, b := range must(n.simulate(chainA, inBlocks([]object{{"to": to}, looks}, []object{{"to": to}, looks}), "latest")) {
			require.EqualValues(t, 1, b.Calls[0].Status)
			seen = append(seen, b.Calls[1].ReturnData)
		}
		return seen
	}
	remote := seenAfter(counts)
	require.Equal(t, seenAfter(staysPut), remote)
	require.Equal(t, make(hexutil.Bytes, 3*32), remote[0][:3*32])
}

func TestEverySpellingOfAPreviewIsSearched(t *testing.T) {
	n := newNode(t, 0)
	calls := fmt.Sprintf(`[{"to":"%s"}]`, counts)
	harmless := fmt.Sprintf(`{"%s":{"code":"0x00"}}`, synccall.Want)
	for _, spelling := range []string{
		`{"blockStateCalls":[null,{"calls":` + calls + `}]}`,
		`{"blockStateCalls":[{},{"calls":` + calls + `}]}`,
		`{"BlockStateCalls":[{"Calls":` + calls + `}]}`,
		`{"blockstatecalls":[{"stateoverrides":null,"CALLS":` + calls + `}]}`,
		`{"blockStateCalls":[{"calls":[]}],"blockstatecalls":[{"calls":` + calls + `}]}`,
		`{"blockStateCalls":[{"stateoverrides":` + harmless + `,"calls":` + calls + `}]}`,
		`{"blockStateCalls":[{},{"stateOverrides":` + harmless + `,"calls":` + calls + `}]}`,
	} {
		var blocks []struct{ Calls []foreseen }
		require.NoError(t, n.gateway.Client().Call(&blocks, "eth_simulateV1", json.RawMessage(spelling), "latest"), spelling)
		require.Equal(t, hexutil.Bytes(common.Hash{31: 1}.Bytes()), blocks[len(blocks)-1].Calls[0].ReturnData, spelling)
	}
}

func TestIgnoredOverridesAreRefused(t *testing.T) {
	n, call := newNode(t, 0), object{"to": counts}
	err := n.gateway.Client().Call(nil, "eth_call", call, "latest", object{counter.Hex(): object{"statedif": object{}}})
	require.ErrorContains(t, err, `unknown field "statedif"`)
	err = n.gateway.Client().Call(nil, "debug_traceCall", call, "latest", object{"tracer": "callTracer", "txIndex": "0x0"})
	require.ErrorContains(t, err, "leave out txIndex")
}
