package workload

import (
	"math/big"
	"regexp"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
)

var namedTip = regexp.MustCompile(`need a tip of (\d+) wei per gas`)

// NamedTip returns the tip that a gateway's refusal asks for, or nil.
func NamedTip(err error) *big.Int {
	if err == nil {
		return nil
	}
	named := namedTip.FindStringSubmatch(err.Error())
	if named == nil {
		return nil
	}
	tip, _ := new(big.Int).SetString(named[1], 10)
	return tip
}

// signInstead gives a request another transaction, with the nonce of the one that was refused.
func (s *sender) signInstead(r *history.Request, refused hexutil.Bytes, tx devnet.Tx) (hexutil.Bytes, error) {
	old := new(types.Transaction)
	if err := old.UnmarshalBinary(refused); err != nil {
		return nil, err
	}
	tx.Nonce = old.Nonce()
	signed, err := s.account.Sign(tx)
	if err != nil {
		return nil, err
	}
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	r.Txs = []history.Tx{{Chain: tx.Chain, Hash: signed.Hash()}}
	return signed.MarshalBinary()
}
