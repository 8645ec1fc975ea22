package excess

import (
	"context"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// These contracts end with as many zeros as their input says. The explainer gives them as a reason, which JSON makes six times as long.
var returner, reverter, explainer, logger = common.Address{0xe1}, common.Address{0xe2}, common.Address{0xe3}, common.Address{0xe4}

func contracts() types.GenesisAlloc {
	zeros := func(p *program.Program, end vm.OpCode) *program.Program {
		return p.Op(vm.PUSH0, vm.CALLDATALOAD, vm.PUSH0, end)
	}
	reason := program.New().Mstore(crypto.Keccak256([]byte("Error(string)"))[:4], 0).Push(32).Push(4).Op(vm.MSTORE).
		Push(68).Op(vm.PUSH0, vm.CALLDATALOAD, vm.SUB).Push(36).Op(vm.MSTORE)
	account := func(p *program.Program) types.Account { return types.Account{Code: p.Bytes(), Balance: new(big.Int)} }
	return types.GenesisAlloc{
		returner: account(zeros(program.New(), vm.RETURN)), reverter: account(zeros(program.New(), vm.REVERT)),
		explainer: account(zeros(reason, vm.REVERT)), logger: account(zeros(zeros(program.New(), vm.LOG0), vm.RETURN)),
	}
}

func word(n int) hexutil.Bytes { return common.BigToHash(big.NewInt(int64(n))).Bytes() }

func ending(contract common.Address, bytes int) object {
	return object{"to": contract, "data": word(bytes)}
}

// subjects are large things that the node has.
type subjects struct {
	tx, block common.Hash // it has logged and returned a megabyte
	number    hexutil.Uint64
	bundle    common.Hash // of half a megabyte, which has run: nobody gets one that waits
}

func (n *Node) sign(tx devnet.Tx) hexutil.Bytes {
	return must.Get(must.Get(n.rich.Sign(tx)).MarshalBinary())
}

// bundleOf has transactions with so much data each.
func (n *Node) bundleOf(items, data int) object { return bundleBy(n.rich, 1, items, data) }

func bundleBy(from devnet.Account, nonce uint64, items, data int) object {
	var all []client.ItemArgs
	for i := range uint64(items) {
		tx := devnet.Tx{Chain: home, Nonce: nonce + i, To: from.Address, Data: make([]byte, data), Gas: uint64(30_000 + 10*data)}
		all = append(all, client.Transaction(home, must.Get(must.Get(from.Sign(tx)).MarshalBinary())))
	}
	return object{"items": all}
}

func (n *Node) prepare(ctx context.Context) error {
	if err := n.awaitOnTime(ctx); err != nil {
		return err
	}
	s := &n.subjects
	if err := result(ctx, &s.tx, n.client, callOf("eth_sendRawTransaction", n.sign(devnet.Tx{Chain: home, To: logger, Data: word(1e6), Gas: 12e6}))); err != nil {
		return err
	}
	chain := must.Get(ethclient.Dial(n.client))
	if err := devnet.WaitFor(ctx, "a block with a large log", func(ctx context.Context) (bool, error) {
		receipt, err := chain.TransactionReceipt(ctx, s.tx)
		if err != nil {
			return false, err
		}
		header, err := chain.HeaderByNumber(ctx, receipt.BlockNumber) // a subblock has the receipt sooner
		if err == nil {
			s.block, s.number = header.Hash(), hexutil.Uint64(header.Number.Uint64())
		}
		return err == nil, err
	}); err != nil {
		return err
	}
	var sent client.SendResult
	err := result(ctx, &sent, n.sequencer, callOf("sharedseq_sendBundle", bundleBy(n.bundler, 0, 4, 120<<10)))
	s.bundle = sent.BundleHash
	return err
}
