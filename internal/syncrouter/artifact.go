// Package syncrouter deploys SyncRouter, the contract through which chains call each other synchronously. The
// deterministic deployment proxy creates it with salt zero, so its init code alone decides its address on every chain.
package syncrouter

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// Artifact is the router's file in a directory of forge artifacts.
const Artifact = "SyncRouter.sol/SyncRouter.json"

const maxArtifactBytes = 64 << 20

// InitCode is known to create the router at [client.SyncRouter].
type InitCode struct{ code []byte }

// Read takes the init code from a file that forge or `make contracts` wrote.
func Read(path string) (*InitCode, error) {
	data, err := input.File(path, maxArtifactBytes)
	if err != nil {
		return nil, err
	}
	code, err := parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return code, nil
}

// Carried returns the init code that this program was built with, or nil if it has none.
func Carried() (*InitCode, error) {
	if len(carried) == 0 {
		return nil, nil
	}
	code, err := parse(carried)
	if err != nil {
		return nil, fmt.Errorf("the router that this program carries: %w", err)
	}
	return code, nil
}

func parse(data []byte) (*InitCode, error) {
	var artifact struct {
		Bytecode struct{ Object hexutil.Bytes }
	}
	if json.Unmarshal(data, &artifact) != nil || len(artifact.Bytecode.Object) == 0 {
		return nil, fmt.Errorf("no init code in bytecode.object: expected a forge artifact, such as build/contracts/forge-artifacts/%s", Artifact)
	}
	code := artifact.Bytecode.Object
	if at := crypto.CreateAddress2(predeploys.DeterministicDeploymentProxyAddr, common.Hash{}, crypto.Keccak256(code)); at != client.SyncRouter {
		return nil, fmt.Errorf("its init code creates a contract at %s, and this program's router (client.SyncRouter) is at %s: expected the result of `make contracts` at this program's commit", at, client.SyncRouter)
	}
	return &InitCode{code}, nil
}

// calldata is what the deployment proxy takes: the salt, then the init code.
func (c *InitCode) calldata() []byte { return slices.Concat(make([]byte, common.HashLength), c.code) }
