package fork

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
)

// mostParts bounds the requests into which one search for logs is split.
const mostParts = 200

// Filter selects logs, as at eth_getLogs.
type Filter struct {
	Addresses []common.Address
	Topics    [][]common.Hash
}

// param leaves out what selects nothing, as not every provider takes null.
func (f Filter) param() map[string]any {
	param := map[string]any{}
	if len(f.Addresses) > 0 {
		param["address"] = f.Addresses
	}
	if len(f.Topics) > 0 {
		param["topics"] = f.Topics
	}
	return param
}

// mayBeIn goes by the block's Bloom filter, if its chain has those.
func (f Filter) mayBeIn(b *Block) bool {
	if len(b.LogsBloom) != types.BloomByteLength {
		return true
	}
	bloom := types.BytesToBloom(b.LogsBloom)
	for _, choices := range f.Topics {
		if !hasAny(bloom, choices) {
			return false
		}
	}
	return bloom != types.Bloom{} && hasAny(bloom, f.Addresses)
}

// hasAny is true for no choices, which select all.
func hasAny[T interface{ Bytes() []byte }](bloom types.Bloom, choices []T) bool {
	return len(choices) == 0 || slices.ContainsFunc(choices, func(choice T) bool { return bloom.Test(choice.Bytes()) })
}

// Logs returns those of some blocks up to the fork. If the provider refuses so many blocks at once, it searches them in parts.
func (o *Origin) Logs(first, last uint64, f Filter) ([]*types.Log, error) {
	var logs []*types.Log
	width := last - first + 1
	for from := first; from <= last; {
		to := min(from+width-1, last)
		var part []*types.Log
		err := o.provider.persist(func() (err error) {
			part, err = o.search(from, to, f)
			return err
		})
		if err != nil && faultOf(err) == tooWide && from < to {
			width = (to - from + 2) / 2
			if (last-first)/width < mostParts {
				continue
			}
			return nil, o.failed(fmt.Sprintf("eth_getLogs of blocks %d to %d, which would take over %d requests, so name a later fromBlock", first, last, mostParts), err)
		}
		if err != nil {
			return nil, o.failed("eth_getLogs", err)
		}
		part, err = o.mendEnd(part, from, to, f)
		if err != nil {
			return nil, err
		}
		logs, from = append(logs, part...), to+1
	}
	return logs, nil
}

// search is one try.
func (o *Origin) search(from, to uint64, f Filter) ([]*types.Log, error) {
	param := f.param()
	param["fromBlock"], param["toBlock"] = hexutil.Uint64(from), hexutil.Uint64(to)
	logs, err := lookUp[[]*types.Log](o.provider, "eth_getLogs", param)
	if err != nil {
		return nil, err
	}
	for _, l := range logs {
		if l == nil || l.BlockNumber < from || l.BlockNumber > to {
			return nil, errors.New("it has answered with logs of other blocks, or out of their order")
		}
		from = l.BlockNumber
	}
	return logs, nil
}

// mendEnd corrects a search whose backend has lagged, or has been on another branch. Neither shows as an error.
// A log with an ancestor's hash proves that the backend had the right blocks up to there. Later recent blocks are asked for by their hashes.
func (o *Origin) mendEnd(logs []*types.Log, from, to uint64, f Filter) ([]*types.Log, error) {
	var end []*types.Log
	for back := range to - from + 1 {
		b, err := o.recent(to - back)
		if err != nil {
			return nil, err
		}
		if b == nil || len(logs) > 0 && logs[len(logs)-1].BlockHash == b.Hash {
			break
		}
		logs = slices.DeleteFunc(logs, func(l *types.Log) bool { return l.BlockNumber == uint64(b.Number) })
		if !f.mayBeIn(b) {
			continue
		}
		var own []*types.Log
		err = o.persist("eth_getLogs", func() (err error) {
			own, err = askFor[[]*types.Log](o, question{of: b, method: "eth_getLogs", args: []any{f.param()}})
			return err
		})
		if err != nil {
			return nil, err
		}
		end = slices.Concat(own, end)
	}
	return append(logs, end...), nil
}
