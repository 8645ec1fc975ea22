package bench

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// The workload, a second. Four operators have to fit on two cores with it.
const (
	mixedRate    = 50 // transactions on each chain: of ten, five token transfers, three swaps and two new accounts
	clientRate   = 20 // the same with unpatched clients, on which each block runs twice
	mixedBundles = 4
	mixedCalls   = 1
)

const (
	traders        = 100
	bundlers       = baseUnsafe
	waitingEach    = 10 // transactions of a sender, on each chain
	waiters        = tenfold * baseWaiting / stockChains / waitingEach
	trafficSenders = traders + bundlers + waiters

	// Transactions wait because they are larger than a batcher's throttling allows. So they stay executable, and every
	// fill has to look at them.
	throttledSize = 900
	waitingSize   = 1200
)

// traffic is the workload of a real chain, on a state that issue has made.
type traffic struct {
	*system
	traders, bundlers, waiters []*sender
	caller                     devnet.Account
	market                     *devnet.Market
	heads                      *headTimes
	holders, rate              int
	source                     *rand.ChaCha8 // not for concurrent use
	waiting, unsafe            int           // that were piled up
}

// newTraffic opens a market, and gives the traders tokens.
func newTraffic(ctx context.Context, s *system, senders []*sender, holders int, source *rand.ChaCha8) (_ *traffic, err error) {
	t := &traffic{
		system: s, traders: senders[:traders], bundlers: senders[traders : traders+bundlers], waiters: senders[traders+bundlers:],
		holders: holders, rate: mixedRate, source: source,
	}
	if t.caller, err = devnet.User(1); err != nil {
		return nil, err
	}
	plenty := new(big.Int).Lsh(common.Big1, 80)
	pools := map[uint64]devnet.Liquidity{}
	for _, chain := range s.chains {
		last, err := s.devnet.BalanceOf(ctx, chain, heldToken, holder(holders-1))
		if err != nil || last.Int64() != holderBalance {
			return nil, errors.Join(fmt.Errorf("the last holder on chain %d has %v, expected %d", chain, last, holderBalance), err)
		}
		pools[chain] = devnet.Liquidity{Base: plenty, Quote: plenty}
	}
	if t.market, err = s.devnet.OpenMarket(ctx, t.caller, pools); err != nil {
		return nil, err
	}
	deposit, err := s.devnet.NewBundle().Tx(t.caller, devnet.RouterDeposit(s.chains[0], t.caller.Address, funds)).Send(ctx)
	if err := t.executed(ctx, deposit, err); err != nil {
		return nil, fmt.Errorf("deposit for synchronous calls: %w", err)
	}
	for _, chain := range s.chains {
		txs, err := signAll(chain, t.traders, func(by *sender) []devnet.Tx {
			return []devnet.Tx{
				devnet.MintToken(chain, 0, heldToken, by.Address, plenty), devnet.MintToken(chain, 0, t.market.Quote, by.Address, plenty),
				t.market.Approve(chain, t.market.Quote, plenty),
			}
		})
		if err != nil {
			return nil, err
		}
		if err := send(ctx, s.clients[chain], txs); err != nil {
			return nil, fmt.Errorf("chain %d: tokens for the traders: %w", chain, err)
		}
	}
	if err := s.drain(ctx); err != nil {
		return nil, err
	}
	t.heads, err = watchHeads(ctx, s)
	return t, err
}

// signAll signs transactions of each sender, with its next nonces.
func signAll(chain uint64, senders []*sender, of func(*sender) []devnet.Tx) (out []*types.Transaction, _ error) {
	for _, by := range senders {
		for _, tx := range of(by) {
			tx.Nonce = by.nonces[chain]
			by.nonces[chain]++
			signed, err := by.Sign(tx)
			if err != nil {
				return nil, err
			}
			out = append(out, signed)
		}
	}
	return out, nil
}

// pileUp adds waiting transactions and unsafe bundles until there are so many. No batcher runs, so no bundle gets safe.
func (t *traffic) pileUp(ctx context.Context, engines devnet.EngineMode, waiting, unsafe int) error {
	perSender := len(t.chains) * waitingEach
	for _, chain := range t.chains {
		if err := t.throttle(ctx, engines, chain); err != nil {
			return err
		}
		txs, err := signAll(chain, t.waiters[t.waiting/perSender:waiting/perSender], func(*sender) (txs []devnet.Tx) {
			for range waitingEach {
				data := make([]byte, waitingSize)
				_, _ = t.source.Read(data)
				txs = append(txs, devnet.Tx{Chain: chain, To: holder(0), Gas: 100_000, Data: data})
			}
			return txs
		})
		if err != nil {
			return err
		}
		for part := range slices.Chunk(txs, batchSize) {
			if err := errors.Join(send(ctx, t.clients[chain], part), clock.SystemClock.SleepCtx(ctx, poolTick)); err != nil {
				return fmt.Errorf("chain %d: waiting transactions: %w", chain, err)
			}
		}
	}
	t.waiting = waiting
	for t.unsafe < unsafe {
		if err := t.addUnsafe(ctx, min(unsafe-t.unsafe, bundlers)); err != nil {
			return fmt.Errorf("unsafe bundles: %w", err)
		}
	}
	for _, chain := range t.chains {
		if n, err := pending(ctx, t.clients[chain]); err != nil || n < waiting/len(t.chains) {
			return errors.Join(fmt.Errorf("%d transactions wait on chain %d, expected %d", n, chain, waiting/len(t.chains)), err)
		}
	}
	return t.awaitBlocks(ctx, 3)
}

// addUnsafe sends bundles, and counts those that are executed.
func (t *traffic) addUnsafe(ctx context.Context, n int) error {
	if err := errors.Join(t.awaitOnTime(ctx), t.renumber(ctx, t.bundlers[:n])); err != nil {
		return err
	}
	var sent []common.Hash
	for i, by := range t.bundlers[:n] {
		args, _, err := signBundle(t.system, repeat(by, len(t.chains)), t.unsafe+i)
		if err != nil {
			return err
		}
		res, err := t.shared.SendBundle(ctx, args)
		if err != nil {
			return err
		}
		sent = append(sent, res.BundleHash)
	}
	var failed error
	before := t.unsafe
	for _, hash := range sent {
		if err := t.executed(ctx, hash, nil); err != nil {
			failed = err
			continue
		}
		t.unsafe++
	}
	if t.unsafe == before {
		return failed
	}
	return t.awaitBlocks(ctx, 1)
}

// throttle limits the size of transactions at every operator, as op-batcher does.
func (t *traffic) throttle(ctx context.Context, engines devnet.EngineMode, chain uint64) error {
	for _, o := range t.devnet.Operators() {
		url := o.EngineRPC(chain)
		if engines != devnet.Process {
			url = fmt.Sprintf("%s/sequencer/%d", o.NodeURL(), chain)
		}
		c, err := gethrpc.DialContext(ctx, url)
		if err == nil {
			err = c.CallContext(ctx, nil, "miner_setMaxDASize", hexutil.Uint64(throttledSize), hexutil.Uint64(0))
			c.Close()
		}
		if err != nil {
			return fmt.Errorf("throttle chain %d at operator %d: %w", chain, o.Index(), err)
		}
	}
	return nil
}

// anyHolder is almost surely one that no cache has.
func (t *traffic) anyHolder() common.Address { return holder(rand.New(t.source).IntN(t.holders)) }

// sign makes the plain transactions of each chain.
func (t *traffic) sign(seconds int) (map[uint64][]*types.Transaction, error) {
	out := map[uint64][]*types.Transaction{}
	for _, chain := range t.chains {
		kinds := rand.New(t.source)
		for len(out[chain]) < t.rate*seconds {
			txs, err := signAll(chain, t.traders, func(by *sender) []devnet.Tx {
				switch kind := kinds.IntN(10); {
				case kind < 5:
					return []devnet.Tx{devnet.TransferToken(chain, 0, heldToken, t.anyHolder(), common.Big1)}
				case kind < 8:
					return []devnet.Tx{t.market.Buy(chain, big.NewInt(1e9), by.Address)}
				}
				return []devnet.Tx{devnet.Transfer(chain, 0, recipient(kinds.Int()), common.Big1)}
			})
			if err != nil {
				return nil, err
			}
			out[chain] = append(out[chain], txs...)
		}
	}
	return out, nil
}

// offered is what became of the workload.
type offered struct {
	mu                     sync.Mutex
	at                     map[common.Hash]time.Time // when plain transactions were sent
	bundles, calls, failed int
}

// count notes the end of a bundle or a call.
func (o *offered) count(executed *int, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err != nil {
		executed = &o.failed
	}
	*executed++
}

// offer sends the workload at its rates, whatever becomes of it, to the operators in turn.
func (t *traffic) offer(ctx context.Context, txs map[uint64][]*types.Transaction, seconds int) (*offered, error) {
	out := &offered{at: map[common.Hash]time.Time{}}
	var flows []generator.Flow
	flow := func(count, rate int, send func(context.Context, int) error) {
		flows = append(flows, generator.Flow{Open: true, Count: count, Every: time.Second / time.Duration(rate), Send: send})
	}
	for chain, list := range txs {
		flow(len(list), t.rate, func(ctx context.Context, i int) error {
			c, err := t.devnet.Operator(i % mixedOperators).Eth(chain) // each trader stays with one
			if err != nil {
				return err
			}
			out.mu.Lock()
			out.at[list[i].Hash()] = time.Now()
			out.mu.Unlock()
			return c.SendTransaction(ctx, list[i])
		})
	}
	bundles := make([]*devnet.Bundle, mixedBundles*seconds)
	for i := range bundles {
		bundles[i] = t.devnet.NewBundle()
		for _, chain := range t.chains {
			bundles[i].Tx(t.bundlers[i%len(t.bundlers)].Account, devnet.MintToken(chain, 0, heldToken, t.anyHolder(), common.Big1))
		}
	}
	flow(len(bundles), mixedBundles, func(ctx context.Context, i int) error {
		hash, err := bundles[i].Send(ctx)
		out.count(&out.bundles, t.executed(ctx, hash, err))
		return nil
	})
	calls := make([][]intent.Call, mixedCalls*seconds)
	for i := range calls {
		for _, chain := range t.chains {
			calls[i] = append(calls[i], devnet.MintToken(chain, 0, heldToken, t.anyHolder(), common.Big1).Call())
		}
	}
	flow(len(calls), mixedCalls, func(ctx context.Context, i int) error {
		var hash common.Hash
		in, err := t.devnet.SignIntent(ctx, t.caller, calls[i]...)
		if err == nil {
			hash, err = t.devnet.SendIntent(ctx, in)
		}
		out.count(&out.calls, t.executed(ctx, hash, err))
		return nil
	})
	return out, generator.Run(ctx, flows...)
}

// executed waits for a bundle, unless sending it has failed.
func (t *traffic) executed(ctx context.Context, bundle common.Hash, sendErr error) error {
	if sendErr != nil {
		return sendErr
	}
	ctx, cancel := context.WithTimeout(ctx, bundleTime)
	defer cancel()
	st, err := t.shared.WaitBundle(ctx, bundle)
	if err != nil {
		return err
	}
	return devnet.CheckExecuted(st)
}

// reverted counts the transactions of a window that have failed.
func (t *traffic) reverted(ctx context.Context, w *window) (n int, _ error) {
	for chain, blocks := range w.blocks {
		for _, b := range blocks {
			receipts, err := t.eth[chain].BlockReceipts(ctx, gethrpc.BlockNumberOrHashWithHash(b.Hash(), false))
			if err != nil {
				return 0, fmt.Errorf("receipts of block %d of chain %d: %w", b.Number(), chain, err)
			}
			for _, r := range receipts {
				if r.Status != types.ReceiptStatusSuccessful {
					n++
				}
			}
		}
	}
	return n, nil
}
