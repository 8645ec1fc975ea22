package system

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestRoomAlone(t *testing.T)        { scarceRoom(t, 1, false) }
func TestRoomOfSet(t *testing.T)        { scarceRoom(t, 4, false) }
func TestRoomAloneOnStock(t *testing.T) { scarceRoom(t, 1, true) }
func TestRoomOfSetOnStock(t *testing.T) { scarceRoom(t, 4, true) }

const (
	perBlock     = 4 // transactions of a crowd
	crowdSize    = 4 * perBlock
	transferSize = 100 // estimated bytes on L1
	minimumTip   = 1e6
)

// scarceRoom has chain A run out of DA bytes, and meanwhile chain B out of gas.
func scarceRoom(t *testing.T, operators int, stock bool) {
	s := start(t, func(c *devnet.Config) {
		c.Operators = operators
		c.NoBatcher, c.NoProposer = true, true // a batcher would set its own limits
		if stock {                             // at half of a set: each client needs seconds of processor time to start
			mode := unpatched(t, c)
			c.EnginesOf = map[int]devnet.EngineMode{0: mode, 1: mode}
		}
	})
	// All subtests run at once, which t.Parallel would limit by the number of cores.
	var all, throttled sync.WaitGroup
	throttled.Go(func() {
		t.Run("throttled", func(t *testing.T) {
			c := s.in(t).crowd(chainA, s.user(0))
			c.wallets(devnet.Tx{Chain: chainA, To: c.wallet.Address}, perBlock*transferSize)
			c.holds("arrival", c.keepsOrder)
			c.belowMinimum()
		})
	})
	all.Go(func() {
		t.Run("gas", func(t *testing.T) {
			c := s.in(t).crowd(chainB, s.user(1))
			c.wallets(devnet.Burn(chainB, 14_900_000), 0)
			throttled.Wait() // relays need room for their messages
			c.holds("suggested tip", c.suggestedTip)
		})
	})
	t.Run("operator fee", func(t *testing.T) { operatorFee(s.in(t)) })
	throttled.Wait()
	all.Wait()
}

// crowd is accounts that compete with a wallet for one chain's blocks.
type crowd struct {
	*scenario
	chain   uint64
	eth     *ethclient.Client
	wallet  devnet.Account
	members []devnet.Account
	nonces  map[common.Address]uint64 // those of mempools lag behind blocks
}

func (s *scenario) crowd(chain uint64, wallet devnet.Account) *crowd {
	eth, err := s.Eth(chain)
	require.NoError(s.t, err)
	c := &crowd{scenario: s, chain: chain, eth: eth, wallet: wallet, nonces: map[common.Address]uint64{}}
	var funds []*types.Transaction
	for i := range crowdSize {
		c.members = append(c.members, s.fresh())
		funds = append(funds, c.plain(wallet, devnet.Transfer(chain, 0, c.members[i].Address, ether(100))))
	}
	c.mined(funds...)
	return c
}

func (c *crowd) signed(from devnet.Account, tx devnet.Tx) *types.Transaction {
	tx.Nonce = c.nonces[from.Address]
	c.nonces[from.Address]++
	signed, err := from.Sign(tx)
	require.NoError(c.t, err)
	return signed
}

// atEach waits for a condition at every operator's client.
func (c *crowd) atEach(what string, cond func(context.Context, *ethclient.Client) error) {
	for _, o := range c.Operators() {
		eth, err := o.Eth(c.chain)
		require.NoError(c.t, err)
		c.until(fmt.Sprintf("%s at operator %d", what, o.Index()), func(ctx context.Context) (bool, error) { return true, cond(ctx, eth) })
	}
}

// plain returns when every operator has the transaction.
func (c *crowd) plain(from devnet.Account, tx devnet.Tx) *types.Transaction {
	signed := c.signed(from, tx)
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

// bundled is plain for a bundle of one transaction. So bundles arrive in the same order everywhere.
func (c *crowd) bundled(from devnet.Account, tx devnet.Tx) *types.Transaction {
	signed := c.signed(from, tx)
	raw, err := signed.MarshalBinary()
	require.NoError(c.t, err)
	item := rpc.Transaction(sequence.ChainID(c.chain), raw)
	item.MayRevert = true
	sent, err := c.sequencer().SendBundle(c.ctx, rpc.BundleArgs{Items: []rpc.ItemArgs{item}, MaxSlots: new(hexutil.Uint64(maxWait))})
	require.NoError(c.t, err)
	for _, o := range c.Operators()[1:] {
		other, err := o.Sequencer(c.ctx)
		require.NoError(c.t, err)
		c.until("a bundle to be passed on", func(ctx context.Context) (bool, error) {
			_, err := other.BundleStatus(ctx, sent.BundleHash)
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
		miner, err := gethrpc.DialContext(c.ctx, url)
		require.NoError(c.t, err)
		require.NoError(c.t, miner.CallContext(c.ctx, nil, method, args...))
		miner.Close()
	}
}

// throttle limits the DA bytes of blocks. 0 is no limit.
func (c *crowd) throttle(bytes hexutil.Uint64) {
	c.tellMiners("miner_setMaxDASize", hexutil.Uint64(0), bytes)
}

// building is the newest block that any leader may have begun.
func (c *crowd) building() uint64 {
	var slot uint64
	for _, o := range c.Operators() {
		c.awaitStatus("its slot", o.Index(), func(st *rpc.Status) bool {
			slot = max(slot, uint64(st.Chains[slices.Index(c.Chains(), c.chain)].LastSlot)+1)
			return true
		})
	}
	number, err := c.Genesis().Rollup[c.chain].TargetBlockNumber(slot)
	require.NoError(c.t, err)
	return number
}

// errUnseen says that the machine was too slow to bring a situation about.
var errUnseen = errors.New("no suggestion was seen after a full block with relays")

// holds fails if a promise is broken in each of some trials, as it is by a wrong rule. A stalled machine can spoil a single
// one: leaders put off what has run out of time, or was in rounds that they lost.
func (c *crowd) holds(promise string, trial func() error) {
	const trials = 3
	broken := 0
	for range trials {
		err := trial()
		if err == nil {
			return
		}
		c.t.Logf("%s: %v", promise, err)
		if !errors.Is(err, errUnseen) {
			broken++
		}
	}
	assert.Less(c.t, broken, trials, promise)
}

// soon sends the wallet's transaction, which has to be in one of the next three blocks. Only full ones count: in the
// others, the leader has lacked time and not room.
func (c *crowd) soon(tx devnet.Tx) error {
	signed := c.plain(c.wallet, tx)
	var missed []uint64
	for n, in := c.building(), c.mined(signed)[0]; n < in; n++ {
		if len(c.block(c.chain, n).Txs) > perBlock {
			missed = append(missed, n)
		}
	}
	c.t.Logf("a tip of %d wei has missed %d full blocks", tx.Tip, len(missed))
	if len(missed) >= 3 {
		return fmt.Errorf("blocks %v went to lower tips", missed)
	}
	return nil
}

// wallets: four blocks' worth of bundles do not keep a better tip waiting, without a minimum tip and with one.
func (c *crowd) wallets(work devnet.Tx, bytes hexutil.Uint64) {
	trial := func() error {
		c.throttle(1) // nothing fits, until all wait everywhere
		var queue []*types.Transaction
		for _, m := range c.members {
			queue = append(queue, c.bundled(m, work))
		}
		c.throttle(bytes)
		c.mined(queue[0])
		err := c.soon(devnet.Tx{Chain: c.chain, To: c.wallet.Address, Gas: 1_000_000, Tip: big.NewInt(10 * params.GWei)})
		c.throttle(0)
		c.mined(queue...)
		return err
	}
	work.Tip = new(big.Int)
	c.holds("bundles without a tip", trial)
	c.tellMiners("miner_setGasPrice", hexutil.Uint64(minimumTip))
	work.Tip = big.NewInt(minimumTip)
	c.holds("bundles with the minimum tip", trial)
}

// belowMinimum: the chain's minimum tip holds for bundles too.
func (c *crowd) belowMinimum() {
	failure := c.refuses(c.NewBundle().MaxSlots(maxWait).Tx(c.user(2), devnet.Tx{Chain: c.chain, To: c.wallet.Address, Tip: new(big.Int)}))
	require.Regexp(c.t, `\b(1000000|21000000000) wei`, failure.Reason)
}

// keepsOrder: bundles that have met full blocks still run before later ones, whatever those tip.
func (c *crowd) keepsOrder() error {
	c.throttle(2 * transferSize)
	require.NoError(c.t, c.AwaitBlock(c.ctx, c.chain, c.building()))
	const waiting = 10
	var queue []*types.Transaction
	for i, m := range c.members {
		if i >= waiting {
			c.mined(queue[i-waiting])
		}
		queue = append(queue, c.bundled(m, devnet.Tx{Chain: c.chain, To: m.Address, Tip: big.NewInt(minimumTip * int64(1+i))}))
	}
	blocks := c.mined(queue...)
	c.throttle(0)
	if !slices.IsSorted(blocks) {
		return fmt.Errorf("bundles ran in blocks %v", blocks)
	}
	return nil
}

// suggestedTip: the client's suggestion gets a wallet into full blocks, also after one that is mostly relays.
func (c *crowd) suggestedTip() error {
	work := devnet.Burn(c.chain, 14_000_000)
	work.Tip = big.NewInt(params.GWei)
	c.throttle(1)
	var last *types.Transaction
	for _, m := range slices.Repeat(c.members, 2) {
		last = c.plain(m, work)
	}
	c.throttle(0)
	head, tip := c.suggestionAfterRelays()
	if head == nil || head.GasUsed < perBlock*work.Gas || c.included(c.chain, last.Hash()) {
		return errUnseen
	}
	if tip.Cmp(work.Tip) <= 0 {
		return fmt.Errorf("%d wei after block %d, while tips of %d wei wait", tip, head.Number, work.Tip)
	}
	work.Tip = tip
	return c.soon(work)
}

// suggestionAfterRelays bridges ether to the chain. A client suggests only for its head, so there may be no result.
func (c *crowd) suggestionAfterRelays() (head *types.Header, tip *big.Int) {
	b := c.NewBundle().MaxSlots(10) // late slots may never have the time for it
	send := devnet.SendETH(chainA, 0, c.wallet.Address, c.chain, common.Big1)
	send.Tip = big.NewInt(6 * params.GWei)
	for range perBlock + 1 {
		b.Tx(c.user(3), send)
	}
	require.NoError(c.t, c.AwaitBlock(c.ctx, c.chain, c.building())) // later blocks are begun with the queue in view
	st := c.run(b.Relay(c.chain))
	if !slices.Contains(executedStates, st.State) {
		c.t.Logf("the bridge is %s: %+v", st.State, st.Failure)
		return nil, nil
	}
	number := uint64(st.Items[len(st.Items)-1].BlockNumber)
	tip, err := c.eth.SuggestGasTipCap(c.ctx)
	require.NoError(c.t, err)
	head, err = c.Head(c.ctx, c.chain)
	require.NoError(c.t, err)
	if head.Number.Uint64() != number {
		return nil, nil
	}
	return head, tip
}

// operatorFee: the relayer does not pay an operator fee that exceeds a sender's whole budget.
func operatorFee(s *scenario) {
	fee := common.BigToHash(big.NewInt(params.Ether / 10))
	s.configure(chainA, "setOperatorFeeScalars(uint32,uint64)", common.Hash{}, fee)
	eth, err := s.Eth(chainA)
	require.NoError(s.t, err)
	s.until("the chain to charge the fee", func(ctx context.Context) (bool, error) {
		got, err := eth.CallContract(ctx, callMsg(predeploys.L1BlockAddr, crypto.Keccak256([]byte("operatorFeeConstant()"))[:4]), nil)
		return common.BytesToHash(got) == fee, err
	})
	send := devnet.SendETH(chainB, 0, s.fresh().Address, chainA, common.Big1)
	send.Tip = big.NewInt(params.GWei)
	failure := s.refuses(s.NewBundle().MaxSlots(maxWait).Tx(s.user(4), send).Relay(chainA))
	require.Contains(s.t, failure.Reason, "this operator pays for")
}
