package abuse

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/big"
	"net/http"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/segmentio/encoding/json"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/caller"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// lingers is for how many seconds after an abuse its bundles are valid.
const lingers = 3

// usualTip is that of devnet.Tx, in wei.
const usualTip = 1_000_000

// abuse is what a stranger does in its turn. That an operator refuses it is no error.
type abuse struct {
	name string
	do   func(context.Context, stranger) error
}

var abuses = []abuse{
	{"failing bundles", func(ctx context.Context, s stranger) error {
		return s.with(ctx, s.failing(), func(args rpc.BundleArgs) { _, _ = s.operator.SendBundle(ctx, args) })
	}},
	{"failing envelopes", func(ctx context.Context, s stranger) error {
		return s.with(ctx, s.failing(), func(args rpc.BundleArgs) { _, _ = devnet.SendEncrypted(ctx, s.operator, args, s.Account) })
	}},
	{"simulations", func(ctx context.Context, s stranger) error {
		return s.with(ctx, s.failing(), func(args rpc.BundleArgs) { _, _ = s.operator.SimulateBundle(ctx, args) })
	}},
	{"bundles that never run", func(ctx context.Context, s stranger) error {
		return s.with(ctx, s.large(), func(args rpc.BundleArgs) {
			args.Conditions = []rpc.ConditionArgs{{ChainID: (*hexutil.Uint64)(&s.chain), BlockNumberMin: new(hexutil.Uint64(1 << 40))}}
			s.call(ctx, s.node.Sequencer, "sharedseq_sendBundle", args)
		})
	}},
	{"batches of bad calls", badCalls},
	{"remote opt-outs", func(ctx context.Context, s stranger) error {
		tx := s.abortingCall(10 * params.GWei)
		tx.AccessList = optOut
		return s.asWallet(ctx, tx)
	}},
	{"remote bids behind gaps", func(ctx context.Context, s stranger) error {
		tx := s.abortingCall(10 * params.GWei)
		tx.Nonce = 2
		return s.asWallet(ctx, tx)
	}},
	{"remote aborts that outbid", func(ctx context.Context, s stranger) error { return s.asWallet(ctx, s.abortingCall(usualTip+1)) }},
	{"remote junk", remoteJunk},
	{"unpaid relays", func(ctx context.Context, s stranger) error {
		send := devnet.SendETH(s.chain, 0, s.Address, s.other, common.Big1)
		send.Tip = new(big.Int)
		return s.with(ctx, devnet.NewBundle(s.first).Tx(s.Account, send).Relay(s.other), func(args rpc.BundleArgs) { _, _ = s.operator.SendBundle(ctx, args) })
	}},
}

// The names of the rows that are not of one abuse.
const (
	quiet          = "none"
	quietProcesses = "none, on real processes"
	allAtOnce      = "all at once"
	honestOverload = "honest overload"
	eachAlone      = "each alone" // stands for the rows of one abuse
)

// choice is the rows to measure.
type choice struct {
	alone            []abuse
	atOnce, overload bool
}

// choose returns the rows whose names contain one of some texts, or all if there are none.
func choose(texts []string) (c choice, _ error) {
	wanted := func(name string) bool {
		return len(texts) == 0 || slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(name, text) })
	}
	var names []string
	for _, a := range abuses {
		names = append(names, a.name)
		if wanted(a.name) || wanted(eachAlone) {
			c.alone = append(c.alone, a)
		}
	}
	c.atOnce, c.overload = wanted(allAtOnce), wanted(honestOverload)
	names = append(names, eachAlone, allAtOnce, honestOverload)
	for _, text := range texts {
		if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, text) }) {
			return choice{}, fmt.Errorf("no row has %q in its name: expected a part of one of %q", text, names)
		}
	}
	return c, nil
}

// NeedsPrograms says whether a Config.Only chooses a row that runs Config.Programs. It fails for a text that chooses nothing.
func NeedsPrograms(only []string) (bool, error) {
	c, err := choose(only)
	return c.atOnce || c.overload, err
}

type stranger struct {
	*bench
	devnet.Account
	caller  caller.Caller  // it repeats no request
	regular devnet.Account // sends for all of the crowd who use this operator
	turn    uint64         // counts those of the whole crowd
	expiry  uint64

	node     history.Node // the operator that it uses
	operator *rpc.Client
}

func (s stranger) gateway() string { return gatewayOf(s.node, s.chain) }

// call ignores the answer. go-ethereum's client encodes a request twice, and for large ones that would take the processor from L1
// and from the honest users, who share this process.
func (s stranger) call(ctx context.Context, url, method string, param any) {
	s.post(ctx, url, must.Get(json.Marshal(map[string]any{"jsonrpc": "2.0", "id": 1, "method": method, "params": []any{param}})))
}

func (s stranger) post(ctx context.Context, url string, body []byte) {
	req := must.Get(http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body)))
	req.Header.Set("Content-Type", "application/json")
	if res, err := s.caller.RoundTrip(req); err == nil {
		_ = res.Body.Close()
	}
}

func (s stranger) with(ctx context.Context, b *devnet.Bundle, send func(rpc.BundleArgs)) error {
	args, _, err := b.Sign(ctx)
	if err == nil {
		args.ExpirySlot, args.MaxSlots = (*hexutil.Uint64)(&s.expiry), nil
		send(args)
	}
	return err
}

// failing computes for seven million gas, in the precompile for BLAKE2, and then gives that a bad input.
func (s stranger) failing() *devnet.Bundle {
	const rounds, inputSize = 7_000_000, 213
	blake2, input := common.Address{19: 9}, make([]byte, inputSize)
	binary.BigEndian.PutUint32(input, rounds)
	return devnet.NewBundle(s.first).
		Tx(s.Account, devnet.Tx{Chain: s.chain, To: blake2, Data: input, Gas: rounds + 50_000}).
		Tx(s.Account, devnet.Tx{Chain: s.chain, To: blake2, Gas: 50_000})
}

// large has half a megabyte, and offers a high fee that it will never pay.
func (s stranger) large() *devnet.Bundle {
	b := devnet.NewBundle(s.first)
	for range 4 {
		b.Tx(s.Account, devnet.Tx{Chain: s.chain, To: s.Address, Data: make([]byte, 120<<10), Gas: 1_300_000, Tip: big.NewInt(10 * params.GWei)})
	}
	return b
}

const badCall = `{"jsonrpc":"2.0","id":1,"method":"sharedseq_nothing"}`

// badBatch has ten thousand calls of a method that does not exist.
var badBatch = []byte("[" + strings.Repeat(badCall+",", 9_999) + badCall + "]")

func badCalls(ctx context.Context, s stranger) error {
	s.post(ctx, s.first.URL, badBatch)
	return nil
}

// remoteJunk draws from the stranger's address: an abort that is dropped, one that pays, heavy remote work, or a bid that is replaced.
func remoteJunk(ctx context.Context, s stranger) (err error) {
	gateway := ethclient.NewClient(s.caller.Dial(gatewayOf(s.nodes[0], s.chain)))
	tx := devnet.There(s.chain, devnet.Tx{Chain: s.other, To: s.burner}) // it burns as much gas as its input says, or all
	switch s.Address[0] % 4 {
	case 0:
		return s.with(ctx, devnet.NewBundle(s.first).SyncTx(s.Account, tx), func(args rpc.BundleArgs) { _, _ = s.operator.SendBundle(ctx, args) })
	case 1:
		tx = devnet.There(s.chain, devnet.Tx{Chain: s.other, To: s.burner, Data: common.BigToHash(big.NewInt(10_000 * int64(s.Address[1]))).Bytes()})
	}
	if tx.Nonce, err = gateway.PendingNonceAt(ctx, s.Address); caller.Refused(err) {
		return nil
	} else if err != nil {
		return err
	}
	txs := []devnet.Tx{tx}
	if s.Address[0]%4 == 2 {
		txs[0].Tip = big.NewInt(params.GWei)
		txs = append(txs, devnet.Tx{Chain: s.chain, Nonce: tx.Nonce, To: s.Address, Tip: big.NewInt(2 * params.GWei), FeeCap: big.NewInt(40 * params.GWei)})
	}
	for _, tx := range txs {
		signed, err := s.Sign(tx)
		if err != nil {
			return err
		}
		_ = gateway.SendTransaction(ctx, signed)
	}
	return nil
}

// abortingCall computes on the other chain until its gas is gone, and succeeds alone.
func (s stranger) abortingCall(tip int64) devnet.Tx {
	tx := devnet.There(s.chain, devnet.Tx{Chain: s.other, To: s.spinner})
	tx.To, tx.Tip = s.catcher, big.NewInt(tip)
	return tx
}

// asWallet sends a transaction into the wallets' queue, past any gateway. Its nonce counts from the stranger's next.
func (s stranger) asWallet(ctx context.Context, tx devnet.Tx) error {
	next, err := s.engine(s.chain).NonceAt(ctx, s.Address, nil)
	if err != nil {
		return err
	}
	tx.Nonce += next
	raw := must.Get(must.Get(s.Sign(tx)).MarshalBinary())
	item := rpc.ItemArgs{ChainID: (*hexutil.Uint64)(&s.chain), Tx: raw, Sync: true, MayRevert: true}
	_, _ = s.operator.SendBundle(ctx, rpc.BundleArgs{Items: []rpc.ItemArgs{item}, ExpirySlot: (*hexutil.Uint64)(&s.expiry)})
	return nil
}

// contracts returns the transactions that make those which junk calls.
func (b *bench) contracts() (txs []devnet.Tx) {
	deploy := func(chain uint64, code *program.Program) common.Address {
		tx, address := creation(chain, program.New().ReturnViaCodeCopy(code.Bytes()).Bytes(), 200_000)
		txs = append(txs, tx)
		return address
	}
	// The burner gives BLAKE2 a bad input, which takes all the gas of that call.
	b.burner = deploy(b.other, program.New().Op(vm.CALLDATASIZE).Push(5).Op(vm.JUMPI, vm.INVALID, vm.JUMPDEST).
		Op(vm.PUSH0, vm.PUSH0, vm.PUSH0, vm.PUSH0).Push(9).Op(vm.PUSH0, vm.CALLDATALOAD, vm.STATICCALL))
	b.spinner = deploy(b.other, program.New().Op(vm.JUMPDEST, vm.PUSH0, vm.JUMP))
	b.sink = deploy(b.chain, program.New().Op(vm.STOP))
	// The catcher passes its input to the router, and ignores a failure.
	b.catcher = deploy(b.chain, program.New().Op(vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0, vm.CALLDATACOPY).
		Op(vm.PUSH0, vm.PUSH0, vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0).Push(intent.RouterV2).Op(vm.GAS, vm.CALL))
	return txs
}
