package fork

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common/hexutil"
)

// FeeHistory is the result of eth_feeHistory. Its base fees also have that of the block after the last.
type FeeHistory struct {
	OldestBlock       hexutil.Uint64   `json:"oldestBlock"`
	Reward            [][]*hexutil.Big `json:"reward,omitempty"`
	BaseFeePerGas     []*hexutil.Big   `json:"baseFeePerGas,omitempty"`
	GasUsedRatio      []float64        `json:"gasUsedRatio"`
	BaseFeePerBlobGas []*hexutil.Big   `json:"baseFeePerBlobGas,omitempty"`
	BlobGasUsedRatio  []float64        `json:"blobGasUsedRatio,omitempty"`
}

// Before returns the history that has these blocks, and then those that follow them. It has blobs only if both parts have.
func (h *FeeHistory) Before(later *FeeHistory) *FeeHistory {
	blocks := len(h.GasUsedRatio)
	if len(later.GasUsedRatio) == 0 {
		return h
	}
	if blocks == 0 {
		return later
	}
	whole := &FeeHistory{
		OldestBlock:   h.OldestBlock,
		Reward:        slices.Concat(h.Reward, later.Reward),
		BaseFeePerGas: slices.Concat(h.BaseFeePerGas[:blocks], later.BaseFeePerGas),
		GasUsedRatio:  slices.Concat(h.GasUsedRatio, later.GasUsedRatio),
	}
	if h.hasBlobs() && later.hasBlobs() {
		whole.BaseFeePerBlobGas = slices.Concat(h.BaseFeePerBlobGas[:blocks], later.BaseFeePerBlobGas)
		whole.BlobGasUsedRatio = slices.Concat(h.BlobGasUsedRatio, later.BlobGasUsedRatio)
	}
	return whole
}

func (h *FeeHistory) hasBlobs() bool {
	blocks := len(h.GasUsedRatio)
	return len(h.BaseFeePerBlobGas) == blocks+1 && len(h.BlobGasUsedRatio) == blocks
}

// FeeHistory returns that of so many blocks, of which the last is not after the fork. A provider may shorten its answer,
// so the older blocks are asked for again, until it has none.
func (o *Origin) FeeHistory(blocks, last uint64, percentiles []float64) (*FeeHistory, error) {
	whole := new(FeeHistory)
	for have := uint64(0); have < blocks; have = uint64(len(whole.GasUsedRatio)) {
		newest, err := o.recent(last - have)
		if err != nil {
			return nil, err
		}
		var part *FeeHistory
		err = o.persist("eth_feeHistory", func() (err error) {
			part, err = o.feeHistory(blocks-have, last-have, percentiles)
			if err == nil && len(part.GasUsedRatio) == 0 && newest != nil {
				return fmt.Errorf("it has answered with no history of block %d", newest.Number)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		if len(part.GasUsedRatio) == 0 {
			break
		}
		whole = part.Before(whole)
	}
	return whole, nil
}

// feeHistory is one try.
func (o *Origin) feeHistory(blocks, last uint64, percentiles []float64) (*FeeHistory, error) {
	percentiles = append([]float64{}, percentiles...) // not every provider takes null
	h, err := lookUp[*FeeHistory](o.provider, "eth_feeHistory", hexutil.Uint64(blocks), hexutil.Uint64(last), percentiles)
	if err != nil || len(h.GasUsedRatio) == 0 {
		return h, err
	}
	if len(percentiles) == 0 { // some then send empty lists
		h.Reward = nil
	}
	got := len(h.GasUsedRatio)
	fitsRange := uint64(got) <= blocks && uint64(h.OldestBlock)+uint64(got) == last+1
	if !fitsRange && uint64(got) < blocks { // anvil leaves out the blocks before its first, but counts from the oldest that was asked for
		return o.feeHistory(uint64(got), last, percentiles)
	}
	hasRewards := len(percentiles) == 0 || len(h.Reward) == got
	if !fitsRange || !hasRewards || len(h.BaseFeePerGas) != got+1 {
		return nil, fmt.Errorf("it has answered with no whole history up to block %d", last)
	}
	return h, nil
}
