// Package syncrouter deploys SyncRouter, the contract through which chains call each other synchronously. Its init code
// alone decides its address on every chain.
package syncrouter

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/initcode"
)

// Artifact is the router's file in a directory of forge artifacts.
const Artifact = "SyncRouter.sol/SyncRouter.json"

// InitCode is known to create the router at [client.SyncRouter].
type InitCode struct{ code initcode.Code }

// Read takes the init code from a file that forge or `make contracts` wrote.
func Read(path string) (*InitCode, error) {
	code, err := initcode.Read(path)
	if err != nil {
		return nil, err
	}
	return check(path, code)
}

// Find takes the init code from where [initcode.Find] does.
func Find() (*InitCode, error) {
	code, err := initcode.Find("SyncRouter")
	if err != nil {
		return nil, err
	}
	return check("the built router", code)
}

func check(source string, code initcode.Code) (*InitCode, error) {
	if at := code.Address(); at != client.SyncRouter {
		return nil, fmt.Errorf("%s: its init code creates a contract at %s, and this program's router (client.SyncRouter) is at %s: expected the result of `make contracts` at this program's commit", source, at, client.SyncRouter)
	}
	return &InitCode{code}, nil
}
