package ethrpc

import (
	"context"
	"encoding/json"
	"math/big"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A chain's public RPC sees neither a minimum tip nor throttling. So every answer that wallets take their fees from is raised.

// tip is what the sequencer suggests on this chain, or 0.
func (c Chain) tip() *big.Int {
	if c.Tips != nil {
		if tips := c.Tips([]sequence.ChainID{c.ID}); len(tips) > 0 {
			return tips[0].Suggested.ToInt()
		}
	}
	return new(big.Int)
}

func raise(wei *hexutil.Big, least *big.Int) {
	if wei.ToInt().Cmp(least) < 0 {
		wei.ToInt().Set(least)
	}
}

func (at Eth) MaxPriorityFeePerGas(ctx context.Context) (*hexutil.Big, error) {
	if err := at(ctx).Admit(ctx, CostRead); err != nil {
		return nil, err
	}
	return at(ctx).SuggestTip(ctx)
}

// SuggestTip is the answer to eth_maxPriorityFeePerGas.
func (c Chain) SuggestTip(ctx context.Context) (*hexutil.Big, error) {
	tip := new(hexutil.Big)
	err := c.Ask(ctx, tip, "eth_maxPriorityFeePerGas")
	raise(tip, c.tip())
	return tip, err
}

func (at Eth) GasPrice(ctx context.Context) (*hexutil.Big, error) {
	if err := at(ctx).Admit(ctx, CostRead); err != nil {
		return nil, err
	}
	price, tip := new(hexutil.Big), at(ctx).tip()
	if err := at(ctx).Ask(ctx, price, "eth_gasPrice"); err != nil || tip.Sign() == 0 {
		return price, err
	}
	var head struct{ BaseFeePerGas hexutil.Big }
	err := at(ctx).Ask(ctx, &head, "eth_getBlockByNumber", "latest", false)
	baseFee := new(big.Int).Lsh(head.BaseFeePerGas.ToInt(), 1) // a rise would come out of the tip
	raise(price, baseFee.Add(baseFee, tip))
	return price, err
}

func (at Eth) FeeHistory(ctx context.Context, blocks, newest, percentiles Param) (map[string]json.RawMessage, error) {
	raw, err := at(ctx).Read(ctx, "eth_feeHistory", blocks, newest, percentiles)
	if err != nil {
		return nil, err
	}
	var history map[string]json.RawMessage
	if err := json.Unmarshal(raw, &history); err != nil || history["reward"] == nil {
		return history, err
	}
	var rewards [][]hexutil.Big
	if err := json.Unmarshal(history["reward"], &rewards); err != nil {
		return nil, err
	}
	tip := at(ctx).tip()
	for _, block := range rewards {
		for i := range block {
			raise(&block[i], tip)
		}
	}
	history["reward"], err = json.Marshal(rewards)
	return history, err
}
