package stock

import (
	"errors"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// codePruned is how clients answer for history that they have deleted (EIP-4444).
const codePruned = 4444

// isPruned says whether the public RPC lacks an old block that was asked for. Some clients answer null.
func isPruned(err error) bool {
	coded, ok := errors.AsType[rpc.Error](err)
	return ok && coded.ErrorCode() == codePruned || errors.Is(err, engine.ErrNotFound)
}
