package statefile

import (
	"bytes"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
)

// Merge adds accounts to a genesis. Its contracts stay as they are, because another chain's L1 origin or message nonces
// would break this one. Only those in open, which hold nothing but users' data, take the storage and balance of an account
// with the same code. Merge returns the contracts whose code or storage it has ignored.
func Merge(genesis, accounts types.GenesisAlloc, open ...common.Address) (ignored []common.Address) {
	for address, a := range accounts {
		own, exists := genesis[address]
		sameCode := bytes.Equal(own.Code, a.Code)
		switch {
		case len(own.Code) == 0:
			if exists && own.Balance.Cmp(a.Balance) > 0 { // dev keys stay funded
				a.Balance = own.Balance
			}
			if a.Nonce > 0 || a.Balance.Sign() > 0 || len(a.Code) > 0 { // anvil lists every address that was touched
				genesis[address] = a
			}
		case sameCode && slices.Contains(open, address):
			storage := map[common.Hash]common.Hash{}
			maps.Copy(storage, own.Storage)
			maps.Copy(storage, a.Storage)
			own.Storage, own.Balance = storage, a.Balance
			genesis[address] = own
		case !sameCode || len(a.Storage) > 0:
			ignored = append(ignored, address)
		}
	}
	skipUsedNonces(genesis, accounts)
	slices.SortFunc(ignored, common.Address.Cmp)
	return ignored
}

// nonceGap is how many other transactions may lie between two deployments of a key.
const nonceGap = 256

// skipUsedNonces moves keys past the contracts that they have created. forge leaves a script's sender out of its file,
// whose next deployment would then collide with its first.
func skipUsedNonces(genesis, accounts types.GenesisAlloc) {
	for address, key := range genesis {
		if _, listed := accounts[address]; listed || len(key.Code) > 0 {
			continue
		}
		for nonce := key.Nonce; nonce-key.Nonce <= nonceGap; nonce++ {
			if len(accounts[crypto.CreateAddress(address, nonce)].Code) > 0 {
				key.Nonce = nonce + 1
			}
		}
		genesis[address] = key
	}
}
