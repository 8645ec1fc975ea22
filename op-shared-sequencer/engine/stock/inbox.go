package stock

import (
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/state"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
)

// implementationSlot is where a proxy has the address of its code (ERC-1967).
var implementationSlot = common.HexToHash("0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc")

// statelessInboxes are the code hashes of CrossL2Inbox that write no storage, and read a message's checksum only to see whether
// that slot is warm. TestStatelessInboxes shows that for each.
var statelessInboxes = []common.Hash{
	common.HexToHash("0x7a25f8bf538106e01daf0c561639c137b51bbcf399726c03014a20573c8d99b3"), // of Lagoon's upgrade, and of a genesis with Lagoon
}

// isIdleChecksum says that a slot need not be read from the client, and counts as zero. Every message has a new checksum, so each
// would cost a round trip. A chain's owner can upgrade the inbox, also within a block. So the block's own state decides, and the
// zero is kept in no layer. One case is left: an earlier inbox has written that very slot, and a later one uses its value in the block
// that has both validated the message and made the upgrade. The client's block then differs, which the seal notices.
func isIdleChecksum(block *state.StateDB, at slot) bool {
	if at.account != predeploys.CrossL2InboxAddr || at.key[0] != messages.PrefixChecksum {
		return false
	}
	implementation := common.BytesToAddress(block.GetState(at.account, implementationSlot).Bytes())
	return slices.Contains(statelessInboxes, block.GetCodeHash(implementation))
}
