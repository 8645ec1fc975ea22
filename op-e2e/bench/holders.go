package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"os/exec"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"golang.org/x/sync/errgroup"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// A large state is a token with millions of holders. It is made in blocks, because clients hash a genesis at every start.

var (
	issuer = common.HexToAddress("0x1550e5")
	// heldToken is a proxy of the devnet's token, as most real tokens are proxies.
	heldToken = crypto.CreateAddress(issuer, 0)
)

const (
	firstHolder     = 1 << 40
	balanceSeed     = 0x87a211a2 // of Solady's ERC20: a balance is at the hash of its owner, eight zero bytes and this
	holderBalance   = 1000
	holdersPerIssue = 625 // of one deposit, which stays below the gas limit of a transaction
	issuesPerBlock  = 80
	issueGas        = holdersPerIssue*22_400 + 100_000
	// flushBlocks are empty, and follow the last issue. op-geth keeps the changes of 128 blocks in memory.
	flushBlocks = 132
)

func holder(i int) common.Address { return common.BigToAddress(big.NewInt(firstHolder + int64(i))) }

// heldTokenCode passes calls on to a token. A call of the issuer instead gives a balance to the holders whose indices it
// lists, in four bytes each, without the logs that every operator would have to index.
func heldTokenCode(token common.Address) []byte {
	assemble := func(issueAt, returnAt uint64) (p *program.Program, _, _ uint64) {
		jumpIf := func(to uint64) { p.Append([]byte{byte(vm.PUSH1), byte(to), byte(vm.JUMPI)}) }
		p = program.New().Op(vm.CALLER).Push(issuer).Op(vm.EQ)
		jumpIf(issueAt)
		p.Op(vm.CALLDATASIZE).Push0().Push0().Op(vm.CALLDATACOPY)
		p.Push0().Push0().Op(vm.CALLDATASIZE).Push0().Push(token).Op(vm.GAS, vm.DELEGATECALL)
		p.Op(vm.RETURNDATASIZE).Push0().Push0().Op(vm.RETURNDATACOPY, vm.RETURNDATASIZE, vm.SWAP1)
		jumpIf(returnAt)
		p.Push0().Op(vm.REVERT)
		_, returnAt = p.Jumpdest()
		p.Push0().Op(vm.RETURN)

		_, issueAt = p.Jumpdest()
		p.Push(balanceSeed).Push(12).Op(vm.MSTORE).Push(holdersPerIssue)
		_, loop := p.Jumpdest()
		p.Push(1).Op(vm.SWAP1, vm.SUB) // how many are left after this one
		p.Op(vm.DUP1).Push(4).Op(vm.MUL, vm.CALLDATALOAD).Push(224).Op(vm.SHR).Push(uint64(firstHolder)).Op(vm.ADD).Push0().Op(vm.MSTORE)
		p.Push(holderBalance).Push(32).Push(12).Op(vm.KECCAK256, vm.SSTORE, vm.DUP1)
		jumpIf(loop)
		return p, issueAt, returnAt
	}
	_, issueAt, returnAt := assemble(0, 0)
	p, _, _ := assemble(issueAt, returnAt)
	return p.Bytes()
}

// issue makes chains in dc.Dir with so many holders on each, and with a market at which the traders can buy.
func issue(ctx context.Context, dc devnet.Config, holders int, traders []*sender) (_ *devnet.Market, err error) {
	dc.Bare = true
	dc.GenesisAge = time.Duration(flushBlocks+2+holders/holdersPerIssue/issuesPerBlock) * time.Duration(dc.L2BlockTime) * time.Second
	d, err := devnet.Start(ctx, dc)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, d.Stop(context.WithoutCancel(ctx))) }()
	market, opening, err := marketBlock(d, traders)
	if err != nil {
		return nil, err
	}
	blocks := slices.Insert(issueBlocks(d.Genesis().TestToken, holders, traders), 1, opening)
	var group errgroup.Group
	for _, chain := range d.Chains() {
		group.Go(func() error {
			g, err := d.StartClient(ctx, chain, d.EngineDir(0, chain))
			if err != nil {
				return err
			}
			if err := errors.Join(issueOn(ctx, d, dc, g, chain, blocks), g.Stop(ctx)); err != nil {
				return fmt.Errorf("state of chain %d: %w", chain, err)
			}
			return nil
		})
	}
	return market, group.Wait()
}

// marketBlock has the deposits that open a market on any chain, and give the traders tokens.
func marketBlock(d *devnet.Devnet, traders []*sender) (_ *devnet.Market, block []*types.DepositTx, _ error) {
	chain, maker, plenty := d.Chains()[0], common.Address{1}, new(big.Int).Lsh(common.Big1, 80)
	m, opening, err := d.PlanMarket(maker, map[uint64]devnet.Liquidity{chain: {Base: plenty, Quote: plenty}})
	if err != nil {
		return nil, nil, err
	}
	add := func(from common.Address, txs ...devnet.Tx) {
		for _, tx := range txs {
			block = append(block, &types.DepositTx{From: from, To: &tx.To, Gas: tx.Gas, Data: tx.Data})
		}
	}
	add(maker, opening...)
	for i, t := range traders {
		for _, home := range d.Chains() {
			if i%swapperEvery == 0 {
				add(maker, devnet.MintToken(chain, 0, m.Quote, intent.ProxyOfV2(home, t.Address), plenty))
			}
		}
		add(t.Address, devnet.MintToken(chain, 0, heldToken, t.Address, plenty), devnet.MintToken(chain, 0, m.Quote, t.Address, plenty), m.Approve(chain, m.Quote, plenty))
	}
	return m, block, nil
}

// checkHolders fails unless the last holder has its balance on every chain.
func (s *system) checkHolders(ctx context.Context, holders int) error {
	for _, chain := range s.chains {
		if has, err := s.balance(ctx, chain, heldToken, holder(holders-1)); err != nil || has != holderBalance {
			return errors.Join(fmt.Errorf("the last holder on chain %d has %v, expected %d", chain, has, holderBalance), err)
		}
	}
	return nil
}

var balanceOfSelector = crypto.Keccak256([]byte("balanceOf(address)"))[:4]

func balanceOf(token, owner common.Address) ethereum.CallMsg {
	return ethereum.CallMsg{To: &token, Data: slices.Concat(balanceOfSelector, common.LeftPadBytes(owner[:], 32))}
}

func (s *system) balance(ctx context.Context, chain uint64, token, of common.Address) (int64, error) {
	out, err := s.eth[chain].CallContract(ctx, balanceOf(token, of), nil)
	return new(big.Int).SetBytes(out).Int64(), err
}

// issueOn makes the blocks as a sequencer would, but with larger gas limits, and without waiting for their time.
func issueOn(ctx context.Context, d *devnet.Devnet, dc devnet.Config, g *devnet.Geth, chain uint64, blocks [][]*types.DepositTx) error {
	rollup := d.Genesis().Rollup[chain]
	client, err := engine.Dial(ctx, dc.Log, rollup, g.Auth(), g.JWT(), engine.Options{Standard: true, CallTimeout: roundTime})
	if err != nil {
		return err
	}
	defer client.Close()
	origin, head := eth.BlockToInfo(d.Genesis().L1.ToBlock()), rollup.Genesis.L2
	for number := uint64(1); ; number++ {
		at := rollup.TimestampForBlock(number)
		var deposits []*types.DepositTx
		if len(blocks) > 0 {
			deposits, blocks = blocks[0], blocks[1:]
		} else if at >= uint64(time.Now().Unix()) { // the set has little to catch up
			return nil
		}
		attrs, err := attributes(d, origin, chain, number)
		if err != nil {
			return err
		}
		attrs.NoTxPool = true
		for i, shared := range deposits {
			tx := *shared
			tx.SourceHash = crypto.Keccak256Hash(head.Hash[:], big.NewInt(int64(i)).Bytes())
			raw, err := types.NewTx(&tx).MarshalBinary()
			if err != nil {
				return err
			}
			attrs.Transactions = append(attrs.Transactions, raw)
			*attrs.GasLimit += eth.Uint64Quantity(tx.Gas * rollup.ChainOpConfig.EIP1559Elasticity) // so that the base fee does not rise
		}
		if head, err = addBlock(ctx, client, dc.Engines == devnet.Process, head, attrs); err != nil {
			return err
		}
	}
}

// attributes are those of a block whose L1 origin is the genesis. op-node goes on with the gas limit of the last block.
func attributes(d *devnet.Devnet, origin eth.BlockInfo, chain, number uint64) (*eth.PayloadAttributes, error) {
	rollup := d.Genesis().Rollup[chain]
	sys, at := rollup.Genesis.SystemConfig, rollup.TimestampForBlock(number)
	info, err := derive.L1InfoDepositBytes(rollup, d.Genesis().L1.Config, sys, number, origin, at)
	return &eth.PayloadAttributes{
		Timestamp: eth.Uint64Quantity(at), PrevRandao: eth.Bytes32(origin.MixDigest()), SuggestedFeeRecipient: predeploys.SequencerFeeVaultAddr,
		Withdrawals: &types.Withdrawals{}, ParentBeaconBlockRoot: new(common.Hash), Transactions: []eth.Data{info},
		GasLimit: new(eth.Uint64Quantity(mixedGasLimit)), EIP1559Params: &sys.EIP1559Params, MinBaseFee: &sys.MinBaseFee,
	}, err
}

// issueBlocks returns the deposits of each block.
func issueBlocks(token common.Address, holders int, senders []*sender) [][]*types.DepositTx {
	first := []*types.DepositTx{{From: issuer, Gas: 1_000_000, Data: program.New().ReturnViaCodeCopy(heldTokenCode(token)).Bytes()}}
	for _, s := range senders {
		first = append(first, &types.DepositTx{From: common.Address{1}, To: &s.Address, Mint: funds, Value: funds, Gas: 30_000})
	}
	var issues []*types.DepositTx
	for data := range slices.Chunk(inTrieOrder(holders), 4*holdersPerIssue) {
		issues = append(issues, &types.DepositTx{From: issuer, To: &heldToken, Gas: issueGas, Data: data})
	}
	return slices.Concat([][]*types.DepositTx{first}, slices.Collect(slices.Chunk(issues, issuesPerBlock)), make([][]*types.DepositTx, flushBlocks))
}

// inTrieOrder lists the holders' indices by the place of their balances in the storage trie. A block then rewrites a
// small part of the trie, and the state is made much sooner.
func inTrieOrder(holders int) (indices []byte) {
	places := make([]uint64, holders)
	for i := range places {
		slot := crypto.Keccak256(holder(i).Bytes(), binary.BigEndian.AppendUint32(make([]byte, 8), balanceSeed))
		places[i] = uint64(binary.BigEndian.Uint32(crypto.Keccak256(slot)))<<32 | uint64(i)
	}
	slices.Sort(places)
	for _, place := range places {
		indices = binary.BigEndian.AppendUint32(indices, uint32(place))
	}
	return indices
}

// addBlock makes a block the head. With sessions it runs only once.
func addBlock(ctx context.Context, c *engine.Client, sessions bool, parent eth.BlockID, attrs *eth.PayloadAttributes) (eth.BlockID, error) {
	var block *eth.ExecutionPayloadEnvelope
	var err error
	if sessions {
		var s engine.Session
		if s, err = c.Open(ctx, parent, attrs); err == nil {
			block, err = s.Seal(ctx)
		}
		if err == nil {
			err = c.Insert(ctx, block.ExecutionPayload.BlockHash)
		}
	} else if block, err = c.Build(ctx, parent.Hash, attrs); err == nil {
		err = c.Import(ctx, block)
	}
	if err != nil {
		return eth.BlockID{}, err
	}
	return block.ExecutionPayload.ID(), c.SetHead(ctx, block.ExecutionPayload.BlockHash, common.Hash{}, common.Hash{})
}

// copyDir keeps files sparse, as op-reth's database is.
func copyDir(ctx context.Context, from, to string) error {
	if out, err := exec.CommandContext(ctx, "cp", "--archive", "--sparse=always", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("copy %s: %w: %s", from, err, out)
	}
	return nil
}
