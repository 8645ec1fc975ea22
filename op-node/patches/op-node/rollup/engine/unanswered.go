package engine

import (
	"errors"

	"github.com/ethereum/go-ethereum"
)

// unanswered says that a request for a block has failed without telling whether the engine has it, as all do while the node stops.
func unanswered(err error) bool { return err != nil && !errors.Is(err, ethereum.NotFound) }
