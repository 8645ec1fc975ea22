package synccall_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/syncrouter"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// The tests share six engines for each router. Each has one block with the real contracts, on which tests open blocks that they never seal.
const (
	chainA, chainB, chainC, chainD uint64 = 901, 902, 903, 904
	// single has the actors of all the others, to show what they do on one chain. The user is an actor there.
	single uint64 = 905
	// routerless has opted in, and nobody has deployed the router.
	routerless uint64 = 906
)

var (
	rollups = []uint64{chainA, chainB, chainC, chainD}

	accounts                         = enginetest.Accounts(4)
	user, sponsor, operator, someone = accounts[0], accounts[1], accounts[2], accounts[3]

	ether common.Address
	token = common.HexToAddress("0x70ce")
)

// funds is what each actor has of ether and of the token, and the user as a deposit on chain A.
const funds = params.Ether

// actor is a SyncActor. Each chain has two.
type actor struct {
	chain uint64
	common.Address
}

func actorOf(chain uint64, n int) actor {
	return actor{chain, common.HexToAddress(fmt.Sprintf("0xac%d%d", chain, n))}
}

func (a actor) proxy() common.Address { return intent.ProxyOf(a.chain, a.Address) }

var (
	a, b, c, d = actorOf(chainA, 0), actorOf(chainB, 0), actorOf(chainC, 0), actorOf(chainD, 0)
	actors     = []actor{a, b, c, d, actorOf(chainA, 1), actorOf(chainB, 1), actorOf(chainC, 1), actorOf(chainD, 1)}
)

type artifact struct {
	ABI                        abi.ABI
	Bytecode, DeployedBytecode struct{ Object hexutil.Bytes }
}

// must is for what cannot fail unless the tests are wrong.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func contract(name string) func() *artifact {
	return sync.OnceValue(func() (out *artifact) {
		data, err := os.ReadFile(filepath.Join("..", "..", "..", "build", "contracts", "forge-artifacts", name+".sol", name+".json"))
		if err != nil {
			panic(fmt.Errorf("run `make contracts`: %w", err))
		}
		must(0, json.Unmarshal(data, &out))
		return out
	})
}

var routerContract, actorContract, tokenContract = contract("SyncRouter"), contract("SyncActor"), contract("InteropTestToken")

var secondRouter, entryContract, secondActor = contract("SyncRouterV2"), contract("SyncIntents"), contract("SyncActorV2")

func toSecond(method string, args ...any) []byte {
	return must(secondRouter().ABI.Pack(method, args...))
}
func toEntry(method string, args ...any) []byte {
	return must(entryContract().ABI.Pack(method, args...))
}

func toRouter(method string, args ...any) []byte {
	return must(routerContract().ABI.Pack(method, args...))
}
func toActor(method string, args ...any) []byte {
	return must(secondActor().ABI.Pack(method, args...)) // which has all methods of the first
}
func toToken(method string, args ...any) []byte {
	return must(tokenContract().ABI.Pack(method, args...))
}
func wide(n uint64) *big.Int { return new(big.Int).SetUint64(n) }

// predeployed puts each of upstream's contracts behind its proxy, as on a real chain, where that costs gas.
var predeployed = sync.OnceValue(func() types.GenesisAlloc {
	implementation := common.HexToHash("0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc")
	proxy := contract("Proxy")().DeployedBytecode.Object
	alloc := types.GenesisAlloc{
		predeploys.L2CrossDomainMessengerAddr: {Code: fromL1()},
		predeploys.DeterministicDeploymentProxyAddr: {Code: common.FromHex(
			"7f" + "ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffe0" + "3601600081602082378035828234f58015156039578182fd5b8082525050506014600cf3")},
	}
	for name, at := range map[string]common.Address{
		"CrossL2Inbox": predeploys.CrossL2InboxAddr, "L2ToL2CrossDomainMessenger": predeploys.L2toL2CrossDomainMessengerAddr,
		"SuperchainETHBridge": predeploys.SuperchainETHBridgeAddr, "ETHLiquidity": predeploys.ETHLiquidityAddr,
		"SuperchainTokenBridge": common.HexToAddress("0x4200000000000000000000000000000000000028"),
	} {
		code := common.Address{0: 0xc0, 19: at[19]}
		alloc[code] = types.Account{Code: contract(name)().DeployedBytecode.Object}
		account := types.Account{Code: proxy, Storage: map[common.Hash]common.Hash{implementation: common.BytesToHash(code[:])}}
		if at == predeploys.ETHLiquidityAddr {
			account.Balance = wide(funds)
		}
		alloc[at] = account
	}
	return alloc
})

type chain struct {
	*enginetest.Chain
	engine engine.Engine
	head   engine.BlockInfo
}

// Both have all contracts. They differ in the router that their actors use, and in their token's bridge.
var (
	chains       = sync.OnceValue(func() map[uint64]*chain { return startChains(actorContract(), tokenContract()) })
	secondChains = sync.OnceValue(func() map[uint64]*chain { return startChains(secondActor(), contract("InteropTestTokenV2")()) })
)

func startChains(actorCode, tokenCode *artifact) map[uint64]*chain {
	out := map[uint64]*chain{}
	for _, id := range append(slices.Clone(rollups), single, routerless) {
		out[id] = startChain(id, actorCode, tokenCode)
	}
	return out
}

// startChain starts an engine, which runs until the process ends.
func startChain(id uint64, actorCode, tokenCode *artifact) *chain {
	ctx := context.Background()
	ch := &chain{Chain: enginetest.NewChain(sequence.ChainID(id), len(accounts))}
	for at, account := range predeployed() {
		if account.Balance == nil {
			account.Balance = new(big.Int)
		}
		ch.Genesis.Alloc[at] = account
	}
	ch.Genesis.Alloc[token] = types.Account{Code: tokenCode.DeployedBytecode.Object, Balance: new(big.Int)}
	var setup [][]byte
	send := func(to common.Address, value uint64, data []byte) {
		tx := ch.Tx(3, &types.DynamicFeeTx{Nonce: uint64(len(setup)), To: &to, Value: wide(value), Gas: 8_000_000, Data: data})
		setup = append(setup, must(tx.MarshalBinary()))
	}
	if id != routerless {
		for _, c := range append([]syncrouter.Contract{syncrouter.First}, syncrouter.Contracts...) {
			if c.Address == syncrouter.WrapperFactory { // it is large, and no test here wraps a token
				continue
			}
			send(predeploys.DeterministicDeploymentProxyAddr, 0, slices.Concat(make([]byte, 32), contract(c.Name)().Bytecode.Object))
		}
	}
	anActor := types.Account{Code: actorCode.DeployedBytecode.Object, Balance: wide(funds)}
	for _, x := range actors {
		if x.chain == id || id == single {
			ch.Genesis.Alloc[x.Address] = anActor
			send(token, 0, toToken("mint", x.Address, wide(funds)))
		} else {
			send(intent.Router, 0, toRouter("makeProxy", wide(x.chain), x.Address))
			send(intent.RouterV2, 0, toRouter("makeProxy", wide(x.chain), x.Address))
		}
	}
	switch id {
	case single:
		ch.Genesis.Alloc[user.Addr] = anActor
	case chainA:
		send(intent.Router, funds, toRouter("deposit", user.Addr))
		send(intent.Entry, funds, toEntry("deposit", user.Addr))
	}

	ch.engine = must(embedded.Start(embedded.Config{
		Chain: ch.ID, Genesis: ch.Genesis, Log: log.NewLogger(log.DiscardHandler()), Cache: embedded.Cache{Database: 1, State: 1, Snapshot: 1},
	})).Engine()
	genesis := must(ch.engine.Head(ctx))
	s := must(ch.engine.Open(ctx, genesis.ID(), ch.Attributes(genesis)))
	for i, r := range must(s.Execute(ctx, setup, false)) {
		if !r.Succeeded() {
			panic(fmt.Sprintf("transaction %d that sets up chain %d: %v %s 0x%x", i, id, r.Err, r.Halt, r.ReturnData))
		}
	}
	hash := must(s.Seal(ctx)).ExecutionPayload.BlockHash
	must(0, ch.engine.Insert(ctx, hash))
	must(0, ch.engine.SetHead(ctx, hash, genesis.Hash, genesis.Hash))
	ch.head = must(ch.engine.Head(ctx))
	return ch
}
