package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// measure returns what a transaction needs after its sender's earlier ones, or nil if the sequencer is too busy to tell. It
// refuses one that no leader would take.
func (s *server) measure(ctx context.Context, tx *signed, earlier []*types.Transaction) (*fees.Measure, error) {
	if tx.Gas() <= params.TxGas || s.callsNobody(ctx, &tx.call) {
		return fees.Alone(fees.MeasureOf(s.chain.ID, tx.Transaction, tx.Gas())), nil
	}
	a, err := s.Sequencer.Query(ctx, s.query(&tx.call, synccall.Query{Sent: true, Earlier: earlier}))
	if err != nil || a.Needs == nil {
		return nil, nil //nolint:nilerr // the leader finds out
	}
	if a.Dropped && a.Sender.Nonce == tx.Nonce() { // else an earlier one's remote calls may change that
		return nil, dropped(&bundlepool.Lone{Tx: tx.Transaction, Reason: a.Reason})
	}
	if len(a.Needs.Txs) == 1 && (a.Remote || !a.Succeeded) {
		return s.guess(tx, a, earlier), nil
	}
	needs := a.Needs.Of(s.chain.ID, tx.Transaction)
	return needs, s.checkTip(needs, tx.GasTipCap(), tx.GasFeeCap())
}

// maxUnmeasured is how many of a chain's transactions wait for a later measure.
const maxUnmeasured = 1024

// measureLater tries again while a transaction waits, once no gap is before it. Without a measure it cannot bid, and
// strangers who fail for free could keep it out.
func (s *server) measureLater(ctx context.Context, tx *signed, b *sequence.Bundle) {
	defer s.unmeasured.Add(-1)
	if s.unmeasured.Add(1) > maxUnmeasured {
		return
	}
	for pause := s.MeasureAgain; ; pause += pause / 4 {
		select {
		case <-time.After(pause):
		case <-s.stopped:
			return
		}
		if l := s.Pool.LoneByHash(s.chain.ID, tx.Hash()); l == nil || l.State != bundlepool.Pending || l.Measure != nil {
			return
		}
		head, err := s.chain.Nonce(ctx, tx.from, "latest")
		if earlier, next := s.queue(tx.from, nil, head, tx.Nonce()); err == nil && next == tx.Nonce() {
			if needs, refusal := s.measure(ctx, tx, earlier); needs != nil {
				s.Pool.Measured(b.Hash(), needs)
				_, _ = s.Sequencer.Send(b) // which passes the measure on
				return
			} else if refusal != nil {
				return
			}
		}
	}
}

// guess is for a transaction that has failed or aborted, maybe only for want of an earlier one or of its remote calls. If it
// were taken to need nothing, a leader might run it alone while another chain has no room.
func (s *server) guess(tx *signed, a *synccall.Answer, earlier []*types.Transaction) *fees.Measure {
	if a.Sender.Nonce != tx.Nonce() && (len(earlier) == 0 || earlier[len(earlier)-1].Nonce()+1 != tx.Nonce()) {
		return nil
	}
	for _, before := range slices.Backward(earlier) {
		if l := s.Pool.LoneByNonce(s.chain.ID, tx.from, before.Nonce()); l.Live() && l.Tx.Nonce() >= a.Sender.Nonce && (l.Measure == nil || len(l.Measure.Txs) > 1) {
			return l.Measure
		}
	}
	return a.Needs
}

// quote returns the tips that a transaction's carriers call for, as subsidy.Purse.Raise does, if these tip as given. They are 0
// while a chain's prices are not known.
func (s *server) quote(needs *fees.Measure, carriers func(client.Tips) *hexutil.Big) (least, enough *big.Int, _ error) {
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

// enoughTip is one with which a transaction's carriers get into the next blocks, also if those are full.
func (s *server) enoughTip(needs *fees.Measure) (*big.Int, error) {
	_, enough, err := s.quote(needs, suggested)
	if err != nil {
		_, enough, err = s.quote(needs, minimum)
	}
	return enough, err
}

// checkTip refuses fees with which a transaction would only wait, even for an empty block. feeCap may be nil.
func (s *server) checkTip(needs *fees.Measure, tip, feeCap *big.Int) error {
	least, _, err := s.quote(needs, minimum)
	if err != nil || least.Sign() == 0 {
		return err
	}
	prices, _ := s.Prices(s.chain.ID)
	if tip.Cmp(least) >= 0 && (feeCap == nil || feeCap.Cmp(new(big.Int).Add(prices.BaseFee, least)) >= 0) {
		return nil
	}
	enough, err := s.enoughTip(needs)
	return cmp.Or(err, fmt.Errorf("%w: its calls to other chains need a tip of %s wei per gas, on top of the base fee of %s", txpool.ErrUnderpriced, enough, prices.BaseFee))
}

// FillTransaction adds the nonce, gas and fees that the client cannot know, and has it do the rest.
func (m *eth) FillTransaction(ctx context.Context, call param) (filled json.RawMessage, _ error) {
	if err := m.chain.Admit(ctx, ethrpc.CostSend); err != nil {
		return nil, err
	}
	args, fields := readCall(call)
	if args == nil {
		return m.chain.Read(ctx, "eth_fillTransaction", call)
	}
	if fields["nonce"] == nil {
		next, err := m.pendingNonce(ctx, args.From)
		if err != nil {
			return nil, err
		}
		fields["nonce"] = hexutil.Uint64(next)
	}
	gas, a, err := m.estimate(ctx, question{call: call})
	if fields["gas"] == nil { // else its sender may know better
		if fields["gas"] = gas; err != nil {
			return nil, err
		}
	}
	if args.GasPrice == nil && args.Tip == nil {
		tip, err := m.chain.SuggestTip(ctx)
		if err != nil {
			return nil, err
		}
		if a != nil && a.Needs != nil {
			enough, err := m.enoughTip(a.Needs)
			if err != nil {
				return nil, err
			}
			tip = (*hexutil.Big)(slices.MaxFunc([]*big.Int{tip.ToInt(), enough}, (*big.Int).Cmp))
		}
		fields["maxPriorityFeePerGas"] = tip
	}
	err = m.chain.Ask(ctx, &filled, "eth_fillTransaction", fields)
	return filled, err
}
