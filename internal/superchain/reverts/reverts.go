// Package reverts puts into words the errors of the predeploys that messages pass through: CrossL2Inbox,
// L2ToL2CrossDomainMessenger, SuperchainETHBridge, SuperchainTokenBridge and ETHLiquidity. None of them has arguments.
package reverts

import (
	"bytes"

	"github.com/ethereum/go-ethereum/crypto"
)

const etherPaused = "ETHLiquidity_Paused()"

// meanings are empty where the name says it all.
var meanings = map[string]string{
	etherPaused: "a guardian on L1 has paused the chain's ether, so none can enter or leave it by the bridge: try again when the pause has ended",
	"L2ToL2CrossDomainMessenger_MessageTargetUnsafe()": "no message may call L2CrossDomainMessenger or L2ToL1MessagePasser: have a contract on the destination do that",
	"SuperchainETHBridge_SenderIsMessenger()":          "no message may call sendETH: have a contract on the destination do that",
	"SuperchainETHBridge_MessageNotExpired()":          "the caller has sent no such ether, or its message is not marked as expired yet",
	"ETHLiquidity_NotL1CrossDomainMessenger()":         "",
	"SuperchainETHBridge_AlreadyRefunded()":            "",

	"CrossL2Inbox_NoExecutingDeposits()": "", "NotInAccessList()": "", "BlockNumberTooHigh()": "", "TimestampTooHigh()": "", "LogIndexTooHigh()": "",
	"IdOriginNotL2ToL2CrossDomainMessenger()": "", "EventPayloadNotSentMessage()": "", "MessageDestinationSameChain()": "",
	"MessageDestinationNotRelayChain()": "", "MessageTargetL2ToL2CrossDomainMessenger()": "", "MessageAlreadyRelayed()": "",
	"InvalidMessage()": "", "NotEntered()": "", "ReentrantCall()": "",
	"InvalidCrossDomainSender()": "", "Unauthorized()": "", "ZeroAddress()": "", "InvalidAmount()": "", "InvalidERC7802()": "",
}

var signatures = func() map[[4]byte]string {
	out := map[[4]byte]string{}
	for signature := range meanings {
		out[[4]byte(selector(signature))] = signature
	}
	return out
}()

func selector(signature string) []byte { return crypto.Keccak256([]byte(signature))[:4] }

// Name returns the signature of the error with a selector.
func Name(selector [4]byte) (signature string, known bool) {
	signature, known = signatures[selector]
	return signature, known
}

// Explain names an error, and says what it means. It is false for an error that needs no explanation, and for any other data.
func Explain(data []byte) (string, bool) {
	if len(data) != 4 {
		return "", false
	}
	signature := signatures[[4]byte(data)]
	if meanings[signature] == "" {
		return "", false
	}
	return signature + ": " + meanings[signature], true
}

// EtherPaused says whether the data is the error of a paused ETHLiquidity. Any other contract can revert with it too.
func EtherPaused(data []byte) bool { return bytes.Equal(data, selector(etherPaused)) }
