package intent

import (
	"encoding/binary"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
)

// Router is the address of SyncRouter on every chain. It is a CREATE2 address, so it commits to the code.
var Router = common.HexToAddress("0x59EbB474e3eF07A63814Ae1a13d0125995a9Cce2")

// The init code of a proxy is ERC-1167's around the address of its code, which the router has created first.
var (
	cloneHead = common.FromHex("6100493d81600a3d39f3363d3d373d3d3d363d73")
	cloneTail = common.FromHex("5af43d82803e903d91602b57fd5bf3")
	proxyCode = crypto.CreateAddress(Router, 1)
)

// ProxyOf returns the address that stands for an account of a chain. It is the same on all chains.
func ProxyOf(chain uint64, account common.Address) common.Address {
	code := slices.Concat(cloneHead, proxyCode[:], cloneTail, binary.BigEndian.AppendUint64(nil, chain), account[:])
	return crypto.CreateAddress2(Router, common.Hash{}, crypto.Keccak256(code))
}

// DepositSlot is the router's storage slot with an account's deposit.
func DepositSlot(account common.Address) common.Hash {
	return crypto.Keccak256Hash(address(account), number(0))
}

// NonceSlot is the router's storage slot in which a bit is set once a user's nonce is used.
func NonceSlot(user common.Address, nonce *big.Int) (slot common.Hash, bit int) {
	w := word(nonce)
	return crypto.Keccak256Hash(common.LeftPadBytes(w[:31], 32), crypto.Keccak256(address(user), number(1))), int(w[31])
}
