// Package intent has what a user signs to have contracts of several rollups call each other synchronously, and what
// clients need to know of the router that executes it. spec/sync-calls.md is its specification. It does no I/O.
package intent

import (
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
)

// Limits of an intent, and of its execution.
const (
	MaxChains = 4
	// MaxCalls bounds an intent's own calls, and the calls and reads between chains that they make.
	MaxCalls = 16
	// MaxBytes bounds an intent's data and signatures, and separately all that passes between chains.
	MaxBytes = 32 << 10
	// MinGas and MaxGas bound Intent.Gas. A transaction has to hold three times that.
	MinGas = 50_000
	MaxGas = 4_500_000
)

// Intent is a list of calls, which happen in order, all or none. Its encoding is RLP of the fields in their order.
type Intent struct {
	User common.Address
	// Chains are all that the calls reach. The first has the user's nonces, and the deposits.
	Chains []uint64
	Calls  []Call
	// Gas is what the calls may use on each chain.
	Gas uint64
	// Fee is for the operator, in wei, from the deposit of Payer: the user, or a sponsor.
	Fee   *big.Int
	Payer common.Address
	// Nonce is any that the user has not used.
	Nonce *big.Int
	// Deadline is the last slot in which it may be executed.
	Deadline uint64
	// Signature is the user's of Digest, by a key or by ERC-1271. PayerSignature is a sponsor's, and else empty.
	Signature, PayerSignature []byte
	// Version is the router's. On the wire and in a signed intent it is 2 for the second, and zero for the first.
	// Until an intent is signed, the first takes a 1: Sign, Sponsor and the client read zero as the second.
	Version uint64 `rlp:"optional"`
}

func (in *Intent) isSigned() bool { return in.Signature != nil || in.PayerSignature != nil }

// SetDefaultVersion chooses the second router for an intent that names none, and that nobody has signed.
func (in *Intent) SetDefaultVersion() {
	if in.Version == 0 && !in.isSigned() {
		in.Version = 2
	}
}

// OnWire returns a copy in which the first router has no version, as Check and the encoding need it.
func (in *Intent) OnWire() *Intent {
	out := *in
	if out.Version == 1 {
		out.Version = 0
	}
	return &out
}

// Verifier is the contract that checks the intent, and has its nonces and deposits.
func (in *Intent) Verifier() common.Address {
	if in.Version < 2 {
		return Router
	}
	return Entry
}

// Call comes from the user's proxy on its chain. In version 2 the user's own account makes those of the first chain.
type Call struct {
	ChainID uint64
	To      common.Address
	Value   *big.Int // wei, from the user's deposit; in version 2 from its balance
	Data    []byte
}

// Check says whether the intent is well formed and within the limits. It does not look at signatures.
func (in *Intent) Check() error {
	switch {
	case in.Version != 0 && in.Version != 2:
		return fmt.Errorf("its version is %d, expected 2, or none for the first router", in.Version)
	case len(in.Chains) == 0 || len(in.Chains) > MaxChains:
		return fmt.Errorf("it has %d chains, expected 1 to %d", len(in.Chains), MaxChains)
	case len(slices.Compact(slices.Sorted(slices.Values(in.Chains)))) != len(in.Chains):
		return fmt.Errorf("its chains are %d, expected each once", in.Chains)
	case len(in.Calls) == 0 || len(in.Calls) > MaxCalls:
		return fmt.Errorf("it has %d calls, expected 1 to %d", len(in.Calls), MaxCalls)
	case in.Gas < MinGas || in.Gas > MaxGas:
		return fmt.Errorf("its gas is %d, expected %d to %d", in.Gas, MinGas, MaxGas)
	case !isWord(in.Fee) || !isWord(in.Nonce):
		return errors.New("its fee or nonce is negative, or has more than 256 bits")
	case in.Payer == in.User && len(in.PayerSignature) > 0:
		return errors.New("it has a payer's signature, and its user pays: expected none")
	}
	size := len(in.Signature) + len(in.PayerSignature)
	for i, c := range in.Calls {
		if !slices.Contains(in.Chains, c.ChainID) {
			return fmt.Errorf("call %d is on chain %d, expected one of its chains %d", i, c.ChainID, in.Chains)
		}
		if !isWord(c.Value) {
			return fmt.Errorf("the value of call %d is negative, or has more than 256 bits", i)
		}
		size += len(c.Data)
	}
	if size > MaxBytes {
		return fmt.Errorf("its data and signatures have %d bytes, expected at most %d", size, MaxBytes)
	}
	return nil
}

// Reach adds a chain to the intent's, unless it is among them.
func (in *Intent) Reach(chain uint64) {
	if !slices.Contains(in.Chains, chain) {
		in.Chains = append(in.Chains, chain)
	}
}

// Work is the gas after which an operator gives up finding out what the intent does. It runs each chain's part anew for
// every call between chains.
func (in *Intent) Work() uint64 { return Work(in.Gas) }

// Work is Intent.Work for an intent's gas, or for the gas limit of a transaction that calls other chains.
func Work(gas uint64) uint64 { return min(20*(min(gas, MaxGas)+100_000), 30_000_000) }

const callType = "Call(uint256 chainId,address to,uint256 value,bytes data)"

var (
	domainHash = text("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)")
	callHash   = text(callType)
	intentHash = text("Intent(address user,uint256[] chains,Call[] calls,uint256 gas,uint256 fee,address payer,uint256 nonce,uint256 deadline)" + callType)
)

// Digest is what the user and a sponsor sign, by EIP-712. The intent must have passed Check.
func (in *Intent) Digest() common.Hash {
	var chains, calls []byte
	for _, id := range in.Chains {
		chains = append(chains, number(id)...)
	}
	for _, c := range in.Calls {
		calls = append(calls, crypto.Keccak256(callHash, number(c.ChainID), address(c.To), word(c.Value), crypto.Keccak256(c.Data))...)
	}
	name := "SyncRouter"
	if in.Verifier() == Entry {
		name = "SyncIntents"
	}
	domain := crypto.Keccak256(domainHash, text(name), text("1"), number(in.Chains[0]), address(in.Verifier()))
	message := crypto.Keccak256(intentHash, address(in.User), crypto.Keccak256(chains), crypto.Keccak256(calls), number(in.Gas),
		word(in.Fee), address(in.Payer), word(in.Nonce), number(in.Deadline))
	return crypto.Keccak256Hash([]byte{0x19, 0x01}, domain, message)
}

// isWord says whether a number fits a uint256. Here as in RLP, nil is zero.
func isWord(n *big.Int) bool { return n == nil || n.Sign() >= 0 && n.BitLen() <= 256 }

func word(n *big.Int) []byte {
	out := make([]byte, 32)
	if n != nil {
		n.FillBytes(out)
	}
	return out
}

func number(n uint64) []byte          { return word(new(big.Int).SetUint64(n)) }
func address(a common.Address) []byte { return common.LeftPadBytes(a[:], 32) }
func text(s string) []byte            { return crypto.Keccak256([]byte(s)) }
