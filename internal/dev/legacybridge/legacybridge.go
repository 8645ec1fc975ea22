// Package legacybridge knows upstream's former SuperchainTokenBridge, which development chains have, and real chains lack.
package legacybridge

import (
	"maps"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/syncrouter"
)

var (
	// Address is that of the predeploy, which upstream had up to v1.16.
	Address = common.HexToAddress("0x4200000000000000000000000000000000000028")
	// Implementation is where upstream's L2Genesis script would put its code.
	Implementation = common.HexToAddress("0xc0D3C0d3C0d3C0D3c0d3C0d3c0D3C0d3c0d30028")
)

// IsIn says whether some accounts have both the bridge's proxy and its code.
func IsIn(accounts types.GenesisAlloc) bool {
	return len(accounts[Address].Code) > 0 && len(accounts[Implementation].Code) > 0
}

// Without returns a copy of a genesis, in which the bridge's proxy has no implementation.
func Without(genesis types.GenesisAlloc) types.GenesisAlloc {
	proxy := genesis[Address]
	proxy.Storage = maps.Clone(proxy.Storage)
	delete(proxy.Storage, syncrouter.ImplementationSlot)

	out := maps.Clone(genesis)
	out[Address] = proxy
	delete(out, Implementation)
	return out
}
