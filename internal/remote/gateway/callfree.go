package gateway

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/callfree"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
)

// maxFunctions is how many proofs of callsNobody are kept.
const maxFunctions = 1 << 14

// function is a contract's, as of a head. A reorg can change the code at an address.
type function struct {
	head     common.Hash
	contract common.Address
	selector [4]byte
}

// callsNobody says that a call is known to stay within its contract. An account without code may get any.
func (s *server) callsNobody(ctx context.Context, call *ethrpc.Call) bool {
	if call.To == nil {
		return false
	}
	f := function{head: s.Head(s.chain.ID).Hash, contract: *call.To}
	copy(f.selector[:], call.Input)
	if free, known := s.callFree.Get(f); known {
		return free
	}
	var code hexutil.Bytes
	if s.chain.Ask(ctx, &code, "eth_getCode", call.To, "latest") != nil {
		return false
	}
	free := len(code) > 0 && callfree.Proves(code, f.selector)
	s.callFree.Add(f, free)
	return free
}
