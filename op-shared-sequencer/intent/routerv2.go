package intent

import (
	"encoding/binary"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
)

// Contracts of the second router, on every chain. Each address commits to the code.
var (
	// RouterV2 is SyncRouterV2, which serves ordinary transactions and intents of version 2.
	RouterV2 = common.HexToAddress("0x27EEEc4693914f74FEbf3203582A16FB2392b168")
	// Entry is SyncIntents, which checks those intents, and has their deposits and nonces.
	Entry = common.HexToAddress("0x440b3D3651351D22510a68d4F722B59889170Bc0")
	// Account is SyncAccount, the EIP-7702 delegate through which Entry acts for a key's account.
	Account = crypto.CreateAddress(Entry, 1)
	// TokenBridge moves ERC-7802 tokens, by synchronous calls and by messages.
	TokenBridge = common.HexToAddress("0x0D9fB865ABD13C14AED70D98a7726DEBc0b97daF")
)

// The second router's proxies stop if a call has no data, and else run ERC-1167's code.
var cloneV2 = slices.Concat(
	common.FromHex("604f3d8160093d39f3"+"36600557005b"+"363d3d373d3d3d363d73"),
	crypto.CreateAddress(RouterV2, 1).Bytes(),
	common.FromHex("5af43d82803e903d91603157fd5bf3"),
)

// ProxyOfV2 is ProxyOf for the second router.
func ProxyOfV2(chain uint64, account common.Address) common.Address {
	return crypto.CreateAddress2(RouterV2, common.Hash{}, crypto.Keccak256(cloneV2, binary.BigEndian.AppendUint64(nil, chain), account[:]))
}
