package derive

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/params"
)

// onOpGeth has the Commit of later go-ethereum, without which upstream's tests of this package do not compile.
type onOpGeth struct{ db *state.StateDB }

func (s onOpGeth) Commit(rules params.Rules, block uint64) (common.Hash, error) {
	return s.db.Commit(block, rules.IsEIP158, rules.IsCancun)
}
