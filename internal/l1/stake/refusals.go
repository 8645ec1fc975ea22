package stake

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/lmittmann/w3"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

const (
	overtaken    = "the verifier has moved on to other signers: run this again"
	badSignature = "a signature is malformed: copy it again"
)

// refusals explain the contracts' errors. Of the arguments that a text shows, uint8 is a status, uint64 a time and
// uint256 an amount.
var refusals = map[string]string{
	"OwnableUnauthorizedAccount(address)":  "%s does not own the registry: `registry show` names the owner",
	"NotAllowed(address)":                  "operator %s is not on the allow-list: ask the registry's owner for `registry allow`",
	"AlreadyOpen()":                        "the registry is open to anybody, and has no allow-list any more",
	"RegistryFull()":                       "the registry has as many operators as a set can have: wait until one leaves, or in an open one bond for more power than the weakest has",
	"UnexpectedStatus(uint8)":              "the operator %s",
	"NotHolder(address)":                   "only the bond's holder may: send this from %s",
	"NoConsent()":                          "the operator has not signed this consent, or has revoked it: see `registry consent`",
	"BondTooSmall(uint256)":                "the bond is too small: expected at least %s",
	"InvalidName()":                        "the name is invalid: expected 1 to 50 letters, digits, dots, dashes or underscores",
	"InvalidNode()":                        "the node's address is invalid: expected <node ID>@<host>:<port>, in at most 300 bytes",
	"InvalidConsensusKey()":                "the consensus key is zero, or the one that is being replaced: expected the one that `keys show` prints",
	"StillSeated()":                        "the set has not removed the operator yet: keep its node running",
	"StillUnbonding(uint64)":               "the bond is still unbonding: wait until %s",
	"InvalidChain()":                       "the registry's owner lists a chain once, before it can opt in or out: see `registry list-chain`",
	"NotChainOwner(address)":               "only the owner of the chain's SystemConfig may: send this from %s",
	"SameStatement()":                      "the evidence has one statement twice, which is no offence",
	"SameSubblock()":                       "the evidence has one subblock twice, which is no offence",
	"TwoSigners(address,address)":          "the evidence is signed by %s and %s: expected one operator of this set",
	"TooEarly(uint64)":                     "the pot was distributed less than a period ago: wait until %s",
	"NoWork()":                             "nobody has worked since the last distribution",
	"EmptyPot()":                           "the pot is empty: run this again",
	"NothingOwed(address)":                 "nothing is owed to %s: pay goes to a bond's holder, which `registry show` names",
	"NothingHeld(bytes32)":                 "somebody else has just forwarded it: claim again",
	"InvalidShare()":                       "expected a recipient, and at most 100 percent",
	"StaleCertificate()":                   overtaken,
	"RetiredSigners(uint64)":               overtaken,
	"NoHandOver()":                         overtaken,
	"UntrustedSigners()":                   "the verifier does not know the certificate's signers: check that --rpc is of this registry's set",
	"UnknownStanding()":                    "the certificate is not about this registry: check that the set has adopted it, with the `registry-version` that `registry show` prints",
	"NoTime()":                             "the certificate has no time: the set has to adopt a second registry with `registry-version=2`",
	"NoContradiction()":                    "the evidence has two statements that one history can have, which is no offence",
	"OlderThanPayment(uint64)":             "the certificate lacks the work up to the payment of %s: ask an operator that keeps up",
	"FailedInnerCall()":                    "the recipient refuses ether",
	"FailedCall()":                         "the recipient refuses ether",
	"ECDSAInvalidSignature()":              badSignature,
	"ECDSAInvalidSignatureLength(uint256)": badSignature,
	"ECDSAInvalidSignatureS(bytes32)":      badSignature,
	"MalformedSignature(uint256)":          badSignature,
	"NoSigner(uint256)":                    badSignature,
}

// statuses are in the order of the contract's enum.
var statuses = []string{client.BondNone, client.BondActive, client.BondLeaving, client.BondWithdrawn, client.BondSlashed, client.BondReplaced}

// StatusText completes "the operator", with what to do.
var StatusText = map[string]string{
	client.BondNone:      "has no bond: see `registry join`",
	client.BondActive:    "is active: `registry update` adds to its bond, and `registry leave` comes before a withdrawal",
	client.BondLeaving:   "is leaving: the next step is `registry withdraw`",
	client.BondWithdrawn: "has withdrawn its bond: see `registry join`",
	client.BondSlashed:   "was slashed: its bond is gone, and its key cannot join again",
	client.BondReplaced:  "has moved its bond to other keys, which `registry show` lists under its name",
}

// Explain replaces a contract's error by a sentence, and returns other errors as they are.
func Explain(err error) error {
	r, ok := errors.AsType[*transact.Revert](err)
	if !ok {
		return err
	}
	if reason, err := abi.UnpackRevert(r.Data); err == nil {
		return fmt.Errorf("cannot %s: %q", r.What, reason)
	}
	for signature, text := range refusals {
		f := w3.MustNewFunc(signature, "")
		if !bytes.HasPrefix(r.Data, f.Selector[:]) {
			continue
		}
		args, bad := f.Args.Unpack(r.Data[4:])
		if bad != nil {
			break
		}
		args = args[:bytes.Count([]byte(text), []byte("%s"))]
		for i := range args {
			args[i] = readable(args[i])
		}
		return fmt.Errorf("cannot %s: %s", r.What, fmt.Sprintf(text, args...))
	}
	return err
}

func readable(arg any) any {
	switch v := arg.(type) {
	case uint8:
		if int(v) < len(statuses) {
			return StatusText[statuses[v]]
		}
	case uint64:
		return Date(time.Unix(int64(v), 0))
	case *big.Int:
		return input.FormatEther(v)
	}
	return fmt.Sprint(arg)
}

// Date writes a time for people.
func Date(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }
