package stock

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/rpc"
)

// maxHeard is more than a block's worth of news.
const maxHeard = 1 << 15

// stragglers finds the news that fall between the filters of two polls. op-geth fills a filter in the background, so a
// transaction can be too early for the next filter and reach the old one after it was read. A filter that is never
// replaced has it. That one alone would not do, because op-reth answers it only once in a block.
type stragglers struct {
	filter string
	// heard keeps the client from being asked for every transaction of a block, which the mirror has dropped when op-reth
	// names it again.
	heard lru.BasicLRU[common.Hash, struct{}]
}

func newStragglers() stragglers {
	return stragglers{heard: lru.NewBasicLRU[common.Hash, struct{}](maxHeard)}
}

// call reads the filter, or installs it. It goes before the calls for the other filters, which then tell nearly all it has.
func (s *stragglers) call(hashes *[]common.Hash) rpc.BatchElem {
	if s.filter == "" {
		return rpc.BatchElem{Method: "eth_newPendingTransactionFilter", Result: &s.filter}
	}
	return rpc.BatchElem{Method: "eth_getFilterChanges", Args: []any{s.filter}, Result: hashes}
}

// missed returns those of the hashes from call that the other filters have not told, in this poll or before.
func (s *stragglers) missed(call rpc.BatchElem, hashes, told []common.Hash) []common.Hash {
	if call.Error != nil { // as after a restart
		s.filter = ""
	}
	for _, hash := range told {
		s.heard.Add(hash, struct{}{})
	}
	return slices.DeleteFunc(hashes, s.heard.Remove)
}
