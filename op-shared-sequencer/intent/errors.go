package intent

import (
	"fmt"
	"strings"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reverts"
)

// routerErrors say what the errors of both routers and of SyncIntents mean, with their arguments in order.
var routerErrors = map[string]string{
	"NotInExecution()":                             "a contract called another chain outside of an intent or a bracket: use the chain's gateway, give a bundle's item sync, send an intent, or read by sharedseq_call",
	"RemoteRevert(bytes)":                          "a call with value reverted on the other chain with 0x%x",
	"NoCode(uint256,address)":                      "chain %d has no contract at %s",
	"SameChain()":                                  "a remote call named its own chain, or an address that is no proxy",
	"ForeignProxy()":                               "the proxy of another chain's account made a remote call: call that chain directly",
	"SendFailed(bytes)":                            "the value could not be bridged (0x%x): expected a SuperchainERC20, a balance, and an allowance for the router",
	"WrongValue()":                                 "the ether that was sent to the router is not the amount that was named",
	"InvalidSignature(address)":                    "%s has not signed the intent",
	"NonceUsed(uint256)":                           "nonce %d is used or cancelled",
	"Expired(uint256)":                             "the deadline %d has passed",
	"InsufficientDeposit(address,uint256,uint256)": "%s has %d wei deposited at the router, and needs %d",
	"InvalidPlan()":                                "the router refused the operator's plan",
	"GasLimitTooLow()":                             "checking the signatures used too much gas",
	"OverBudget()":                                 "the calls used up the intent's gas: raise it",
	"TapeLeft()":                                   "a contract caught a revert around a remote call that had succeeded, which cannot be undone",
	"GasCapped()":                                  "a remote call had no more than the intent's gas left: do not cap the gas of calls that reach other chains",
	"ValueToProxy()":                               "a proxy was called with ether and data: use callWithValue",
	"Undelivered(bytes)":                           "the value could not be handed over on its destination (0x%x): the token has to be there, at the same address",

	"TooLittleGas()":                               "a call had too little gas, or a failing one used a third of what it had: raise the gas",
	"NoAdvance()":                                  "the operator has not advanced the ether that comes back to the first chain",
	"InvalidChain(uint256)":                        "chain ID %d has more than 64 bits",
	"NotLocal(address)":                            "%s is a proxy, where a contract of the same chain is expected",
	"CustomGasToken()":                             "the chain has a custom gas token, and cannot take part in synchronous calls",
	"NoAccount(address)":                           "%s has not enabled intents: delegate it to SyncAccount (EIP-7702), or make SyncIntents its module",
	"SponsorRevoked(address)":                      "its payer %s has revoked the intent",
	"InsufficientBalance(address,uint256,uint256)": "%s has %d wei, and a call needs %d",
	"NoResult(uint256,uint256)":                    "call %d has returned no word %d: expected a bound on an earlier call, as a call of the intent on its first chain",
	"OutOfBounds(uint256,uint256)":                 "call %d has returned %d, which is outside of its bounds",
	"NotMarked(address,bytes32)":                   "%s has not left the mark 0x%x: its user operation has failed, or does not call mark",
}

var errorsBySelector = func() map[[4]byte]string {
	out := map[[4]byte]string{}
	for signature := range routerErrors {
		out[[4]byte(crypto.Keccak256([]byte(signature)))] = signature
	}
	return out
}()

// Explain says in one line what the router has reverted with; false if the data is none of its errors.
func Explain(data []byte) (string, bool) {
	if len(data) < 4 {
		return "", false
	}
	signature, ok := errorsBySelector[[4]byte(data)]
	if !ok {
		return "", false
	}
	name, kinds, _ := strings.Cut(strings.TrimSuffix(signature, ")"), "(")
	var arguments abi.Arguments
	for kind := range strings.FieldsFuncSeq(kinds, func(r rune) bool { return r == ',' }) {
		t, _ := abi.NewType(kind, "", nil) // no error: the table has elementary types
		arguments = append(arguments, abi.Argument{Type: t})
	}
	values, err := arguments.Unpack(data[4:])
	if err != nil {
		return "", false
	}
	text, explained := explainWrapped(values)
	if !explained {
		text = fmt.Sprintf(routerErrors[signature], values...)
	}
	return fmt.Sprintf("%s: %.300s", name, text), true
}

// explainWrapped gives the reason of a predeploy whose revert a router has wrapped. The router's usual causes are wrong then.
func explainWrapped(arguments []any) (string, bool) {
	if len(arguments) != 1 {
		return "", false
	}
	inner, _ := arguments[0].([]byte)
	return reverts.Explain(inner)
}
