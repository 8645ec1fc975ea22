package ethrpc

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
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
	price, tip := new(hexutil.Big), at(ctx).tip()
	if err := at(ctx).Ask(ctx, price, "eth_gasPrice"); err != nil || tip.Sign() == 0 {
		return price, err
	}
	var head struct {
		BaseFeePerGas hexutil.Big
		ExtraData     hexutil.Bytes
	}
	err := at(ctx).Ask(ctx, &head, "eth_getBlockByNumber", "latest", false)
	baseFee := risen(head.BaseFeePerGas.ToInt(), head.ExtraData) // a rise would come out of the tip
	raise(price, baseFee.Add(baseFee, tip))
	return price, err
}

// marginBlocks is how many full blocks a suggested price outlasts. A legacy transaction pays all of that margin.
const marginBlocks = 3

// risen returns the highest base fee that can follow a block's within marginBlocks. Since Holocene, a block's extra data has its
// chain's parameters of EIP-1559, and since Jovian the least base fee.
func risen(baseFee *big.Int, extra []byte) *big.Int {
	denominator, elasticity, least := uint32(250), uint32(6), new(big.Int) // as most chains had them before
	if len(extra) >= 9 && extra[0] <= 1 && binary.BigEndian.Uint32(extra[1:]) > 0 {
		denominator, elasticity = binary.BigEndian.Uint32(extra[1:]), max(binary.BigEndian.Uint32(extra[5:]), 1)
		least.SetBytes(extra[9:min(len(extra), 17)])
	}
	fee := new(big.Int).Set(baseFee)
	for range marginBlocks {
		rise := new(big.Int).Mul(fee, big.NewInt(int64(elasticity-1)))
		rise.Div(rise, big.NewInt(int64(denominator)))
		fee.Add(fee, rise.Add(rise, common.Big1)) // a rise is at least 1 wei
		raise((*hexutil.Big)(fee), least)
	}
	return fee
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
