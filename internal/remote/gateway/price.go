package gateway

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/txpool"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/walletqueue"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// quote returns the tips that a transaction's carriers call for, as subsidy.Purse.Raise does, if these tip as given. They are 0
// while its needs or a chain's prices are not known.
func (s *server) quote(needs *fees.Measure, carriers func(client.Tips) *hexutil.Big) (least, enough *big.Int, _ error) {
	if needs == nil {
		return common.Big0, common.Big0, nil
	}
	known := true
	work := needs.Work(common.Big0, func(id sequence.ChainID) (fees.Prices, *big.Int) {
		prices, ok := s.Prices(id)
		tips := s.Tips([]sequence.ChainID{id})
		if known = known && ok && len(tips) > 0; !known {
			return fees.Prices{BaseFee: common.Big0}, common.Big0
		}
		return prices, carriers(tips[0]).ToInt()
	})
	if !known {
		return common.Big0, common.Big0, nil
	}
	return s.Subsidy.At(s.Pool.Earliest()).Raise(fees.Price(work, nil))
}

func minimum(t client.Tips) *hexutil.Big   { return t.Minimum }
func suggested(t client.Tips) *hexutil.Big { return t.Suggested }

func higher(a, b *big.Int) *big.Int { return slices.MaxFunc([]*big.Int{a, b}, (*big.Int).Cmp) }

// goingTip is the least with which a transaction has lately got the leader's time, or 0.
func (s *server) goingTip() *big.Int {
	if s.GoingTip == nil {
		return common.Big0
	}
	return s.GoingTip(s.chain.ID)
}

// enoughTip is one with which a transaction gets into the next blocks, also if those are full or the leader is busy. As far as the
// budget allows it covers twice the measure, which a leader asks of a new sender among strangers. needs may be nil.
func (s *server) enoughTip(needs *fees.Measure) (enough *big.Int, err error) {
	outbids := walletqueue.Outbid(s.goingTip())
	if needs == nil {
		return outbids, nil
	}
	_, enough, err = s.quote(needs.Twice(), suggested)
	if err != nil {
		_, enough, err = s.quote(needs, suggested)
	}
	if err != nil {
		_, enough, err = s.quote(needs, minimum)
	}
	if err != nil {
		return nil, err
	}
	return higher(enough, outbids), nil
}

// checkTip refuses fees with which a transaction would only wait at the sequencer, even for an empty block. needs and feeCap may be nil.
func (s *server) checkTip(needs *fees.Measure, tip, feeCap *big.Int) error {
	least, _, err := s.quote(needs, minimum)
	if err != nil {
		return err
	}
	least = higher(least, s.goingTip())
	prices, known := s.Prices(s.chain.ID)
	if least.Sign() == 0 || !known {
		return nil
	}
	if tip.Cmp(least) >= 0 && (feeCap == nil || feeCap.Cmp(new(big.Int).Add(prices.BaseFee, least)) >= 0) {
		return nil
	}
	enough, err := s.enoughTip(needs)
	if err != nil {
		return err
	}
	return fmt.Errorf("%w: its calls to other chains need a tip of %s wei per gas, on top of the base fee of %s", txpool.ErrUnderpriced, enough, prices.BaseFee)
}

// explained adds advice to a transaction that waits or has expired, if this node has no leader's reason. A follower never has one.
func (s *server) explained(w *bundlepool.WalletTx) *bundlepool.WalletTx {
	if !w.Untried {
		return w
	}
	advised := *w
	if goingTip := s.goingTip(); goingTip.Sign() > 0 && w.Tx.GasTipCapIntCmp(goingTip) <= 0 {
		advised.Reason += ", and " + walletqueue.HowToOutbid(goingTip)
	} else {
		advised.Reason += ". If its nonce is next and all its chains run, then perhaps " + walletqueue.HowToEarnTicket
	}
	return &advised
}

// FillTransaction adds the nonce, gas and fees that the client cannot know, and has it do the rest.
func (m *eth) FillTransaction(ctx context.Context, call param) (filled json.RawMessage, _ error) {
	args, fields := readCall(call)
	if args == nil {
		return m.link.pass(ctx, m.link.calls, "eth_fillTransaction", call)
	}
	if fields["nonce"] == nil {
		next, err := m.pendingNonce(ctx, args.From)
		if err != nil {
			return nil, err
		}
		fields["nonce"] = hexutil.Uint64(next)
	}
	gas, a, err := m.estimate(ctx, question{call: call})
	lacksTip := args.GasPrice == nil && args.Tip == nil
	if lacksTip && transient(err) { // a remote call may need a higher one
		return nil, err
	}
	if fields["gas"] == nil { // else its sender may know better
		if err != nil {
			return nil, err
		}
		fields["gas"] = gas
	}
	if lacksTip {
		tip, err := m.chain.SuggestTip(ctx)
		if err != nil {
			return nil, err
		}
		if a != nil && a.Needs != nil {
			enough, err := m.enoughTip(a.Needs)
			if err != nil {
				return nil, err
			}
			tip = (*hexutil.Big)(higher(tip.ToInt(), enough))
		}
		fields["maxPriorityFeePerGas"] = tip
	}
	err = m.chain.Ask(ctx, &filled, "eth_fillTransaction", fields)
	return filled, err
}
