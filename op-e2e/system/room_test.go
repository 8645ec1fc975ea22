package system

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	perBlock     = 4   // transactions of a crowd
	transferSize = 100 // estimated bytes on L1
	minimumTip   = 1e6
)

// scarceRoom: the clients' limits reach every leader, and work waits for room instead of failing. Who gets the room
// depends on a leader's time too, so package sequencer tests that, on a fake clock.
func scarceRoom(s *scenario) {
	s.step("DA bytes", func(s *scenario) {
		c := s.crowd(chainA)
		for number, n := range c.queue(devnet.Tx{Chain: chainA, To: common.Address{1}}, perBlock*transferSize) {
			require.LessOrEqual(s.t, n, perBlock, "transactions in block %d", number)
		}
	})
	s.step("gas", func(s *scenario) {
		require.Greater(s.t, len(s.crowd(chainB).queue(devnet.Burn(chainB, 14_900_000), 0)), 1, "blocks")
	})
	s.step("minimum tip", func(s *scenario) {
		c := s.crowd(chainA)
		c.tellMiners("miner_setGasPrice", hexutil.Uint64(minimumTip))
		defer c.tellMiners("miner_setGasPrice", hexutil.Uint64(0))
		c.awaitBegun()
		failure := s.refuses(s.NewBundle().Tx(s.user(0), devnet.Tx{Chain: chainA, To: common.Address{1}, Tip: new(big.Int)}))
		require.Regexp(s.t, `\b(1000000|21000000000) wei`, failure.Reason)
	})
}

// roomAndFees leaves chain A with an operator fee.
func roomAndFees(s *scenario) {
	scarceRoom(s)
	s.step("operator fee", operatorFee)
}

// crowd sends work to one chain at every operator.
type crowd struct {
	*scenario
	chain uint64
}

func (s *scenario) crowd(chain uint64) *crowd { return &crowd{s, chain} }

// queue has bundles and plain transactions wait together, and then sets a limit of DA bytes. It counts them by block.
func (c *crowd) queue(work devnet.Tx, bytes hexutil.Uint64) map[uint64]int {
	c.hold()
	var txs []*types.Transaction
	for i := range uint64(usersOfPart) {
		send := c.bundled
		if i%3 == 2 {
			send = c.plain
		}
		txs = append(txs, send(c.user(i), work))
	}
	held := c.awaitBegun()
	c.throttle(bytes)
	defer c.throttle(0)
	blocks := map[uint64]int{}
	for _, number := range c.mined(txs...) {
		require.Greater(c.t, number, held, "no block had room")
		blocks[number]++
	}
	return blocks
}

// hold leaves no room in the blocks, until the next throttle.
func (c *crowd) hold() {
	c.pauseBatchers() // they would set their own limits
	c.throttle(1)
	c.awaitBegun()
}

// atEach waits for a condition at every operator's client.
func (c *crowd) atEach(what string, cond func(context.Context, *ethclient.Client) error) {
	for _, o := range c.Operators() {
		eth := o.Client(c.chain)
		c.until(fmt.Sprintf("%s at operator %d", what, o.Index()), func(ctx context.Context) (bool, error) { return true, cond(ctx, eth) })
	}
}

// plain returns when every operator has the transaction.
func (c *crowd) plain(from devnet.Account, tx devnet.Tx) *types.Transaction {
	signed := c.signNext(from, tx)
	c.atEach("a transaction", func(ctx context.Context, eth *ethclient.Client) error {
		err := eth.SendTransaction(ctx, signed)
		if err != nil {
			if known, _, _ := eth.TransactionByHash(ctx, signed.Hash()); known != nil { // gossip was faster
				err = nil
			}
		}
		return err
	})
	return signed
}

// bundled is plain for a bundle of one transaction.
func (c *crowd) bundled(from devnet.Account, tx devnet.Tx) *types.Transaction {
	signed := c.signNext(from, tx)
	raw, err := signed.MarshalBinary()
	require.NoError(c.t, err)
	item := rpc.Transaction(sequence.ChainID(c.chain), raw)
	item.MayRevert = true
	hash := c.sendTo(c.Operator(0), rpc.BundleArgs{Items: []rpc.ItemArgs{item}, MaxSlots: new(hexutil.Uint64(c.longestSlots()))})
	for _, o := range c.Operators()[1:] {
		other := o.RPC()
		c.until("a bundle to be passed on", func(ctx context.Context) (bool, error) {
			_, err := other.BundleStatus(ctx, hash)
			return true, err
		})
	}
	return signed
}

// mined returns the numbers of the transactions' blocks, once every operator has them.
func (c *crowd) mined(txs ...*types.Transaction) []uint64 {
	numbers := make([]uint64, len(txs))
	for i, tx := range txs {
		c.atEach("the block of "+tx.Hash().Hex(), func(ctx context.Context, eth *ethclient.Client) error {
			r, err := eth.TransactionReceipt(ctx, tx.Hash())
			if err == nil {
				numbers[i] = r.BlockNumber.Uint64()
				_, err = eth.HeaderByNumber(ctx, r.BlockNumber) // a receipt may come before its block
			}
			return err
		})
	}
	return numbers
}

// tellMiners calls a method wherever the chain's blocks are built.
func (c *crowd) tellMiners(method string, args ...any) {
	for _, o := range c.Operators() {
		url := o.EngineRPC(c.chain)
		if o.EngineProcess(c.chain) != nil { // an unpatched one
			url = fmt.Sprintf("%s/sequencer/%d", o.NodeURL(), c.chain)
		}
		require.NoError(c.t, c.dial(url).Client().CallContext(c.ctx, nil, method, args...))
	}
}

// throttle limits the DA bytes of blocks. 0 is no limit.
func (c *crowd) throttle(bytes hexutil.Uint64) {
	c.tellMiners("miner_setMaxDASize", hexutil.Uint64(0), bytes)
}

// awaitBegun waits for the newest block that any leader may have begun, and returns its number.
func (c *crowd) awaitBegun() uint64 {
	rollup, slot := c.Genesis().Rollup[c.chain], uint64(0)
	for _, o := range c.Operators() {
		c.awaitStatus("its slot", o.Index(), func(st *rpc.Status) bool {
			slot = max(slot, uint64(st.Chains[slices.Index(c.Chains(), c.chain)].LastSlot)+rollup.BlockTime)
			return true
		})
	}
	number, err := rollup.TargetBlockNumber(slot)
	require.NoError(c.t, err)
	require.NoError(c.t, c.AwaitBlock(c.ctx, c.chain, number))
	return number
}

// operatorFee: the relayer does not pay an operator fee that exceeds a sender's whole budget.
func operatorFee(s *scenario) {
	fee := common.BigToHash(big.NewInt(params.Ether / 10))
	s.configure(chainA, "setOperatorFeeScalars(uint32,uint64)", common.Hash{}, fee)
	eth := s.engine(chainA)
	s.until("the chain to charge the fee", func(ctx context.Context) (bool, error) {
		got, err := eth.CallContract(ctx, callMsg(predeploys.L1BlockAddr, crypto.Keccak256([]byte("operatorFeeConstant()"))[:4]), nil)
		return common.BytesToHash(got) == fee, err
	})
	send := devnet.SendETH(chainB, 0, s.fresh().Address, chainA, common.Big1)
	send.Tip = big.NewInt(params.GWei)
	failure := s.refuses(s.NewBundle().Tx(s.user(4), send).Relay(chainA))
	require.Contains(s.t, failure.Reason, "this operator pays for")
}
