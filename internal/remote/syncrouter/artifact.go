// Package syncrouter deploys the contracts through which chains call each other synchronously. Their init code alone decides
// their addresses on every chain.
package syncrouter

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/initcode"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// Contract is one that a chain needs for synchronous calls.
type Contract struct {
	Name    string         `json:"name"`
	Address common.Address `json:"address"`
}

// WrapperFactory deploys the wrappers of existing tokens, which TokenBridge moves.
var WrapperFactory = common.HexToAddress("0x09A2eDA55ab90A4DEede92012aDAf630d8882c09")

// Contracts are in the order of their deployment.
var Contracts = []Contract{
	{"SyncRouterV2", intent.RouterV2},
	{"SyncIntents", intent.Entry},
	{"TokenBridge", intent.TokenBridge},
	{"WrapperFactory", WrapperFactory},
}

// First is the first router. It has known faults, so a chain gets it only from [Read] of its own file.
var First = Contract{"SyncRouter", intent.Router}

const expected = "expected the result of `make contracts` at this program's commit"

// InitCode is known to create some of [Contracts], or [First].
type InitCode struct{ parts []part }

type part struct {
	Contract
	code initcode.Code
}

// Read takes all contracts from a directory of forge artifacts, or one of them from its file.
func Read(path string) (*InitCode, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return collect(func(name string) (initcode.Code, error) {
			return initcode.Read(filepath.Join(path, initcode.Artifact(name)))
		})
	}
	code, err := initcode.Read(path)
	if err != nil {
		return nil, err
	}
	for _, c := range append([]Contract{First}, Contracts...) {
		if c.Address == code.Address() {
			return &InitCode{[]part{{c, code}}}, nil
		}
	}
	return nil, fmt.Errorf("%s: its init code creates a contract at %s, where this program knows of none: %s", path, code.Address(), expected)
}

// Find takes all contracts from where [initcode.Find] does.
func Find() (*InitCode, error) { return collect(initcode.Find) }

func collect(find func(name string) (initcode.Code, error)) (*InitCode, error) {
	var all InitCode
	for _, c := range Contracts {
		code, err := find(c.Name)
		if err != nil {
			return nil, err
		}
		if at := code.Address(); at != c.Address {
			return nil, fmt.Errorf("%s: its init code creates a contract at %s, and this program has it at %s: %s", c.Name, at, c.Address, expected)
		}
		all.parts = append(all.parts, part{c, code})
	}
	return &all, nil
}
