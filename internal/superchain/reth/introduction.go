package reth

import (
	"github.com/ethereum/go-ethereum/beacon/engine"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

// Introduction is op-node's argument of engine_getClientVersionV1, for any client. op-node has no client code of its own, and
// op-reth refuses the call for a code that it does not know. So this has that of go-ethereum, on which op-node is built.
func Introduction() engine.ClientVersionV1 {
	return engine.ClientVersionV1{Code: engine.ClientCode, Name: "op-node", Version: version.String(), Commit: "0x00000000"}
}
