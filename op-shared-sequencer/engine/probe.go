package engine

import (
	"context"
	"errors"
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
)

// ErrCannotProbe says that an engine is too old for Probe.
var ErrCannotProbe = errors.New("the engine cannot try such calls: upgrade op-geth")

// Call is a transaction that nobody has signed. Its sender needs no ether.
type Call struct {
	From, To   common.Address
	Data       []byte
	Gas        uint64
	AccessList types.AccessList
	// StopAt ends the run when To calls this address. Zero: nothing does.
	StopAt common.Address
	Tip    *big.Int // may be nil

	Value    *big.Int // may be nil
	Create   bool     // in place of To
	AuthList []types.SetCodeAuthorization
	// User has the sender keep its code, and pay the value, as in eth_call.
	User bool
	// Raw is a signed transaction, in place of the fields above.
	Raw []byte
	// Effects asks for Probed.Effects.
	Effects bool
	// Then run after it, until one cannot be included. The first call's To and StopAt hold for them all.
	Then []Call
	// Unlimited frees them all from the room of the block and from throttling. The op-geth of v0.1.4 ignores it.
	Unlimited bool
}

// Recipient is nil for a creation.
func (c *Call) Recipient() *common.Address {
	if c.Create {
		return nil
	}
	return &c.To
}

// Probed is the outcome of a Call.
type Probed struct {
	// TxResult is as if the call were the block's next transaction, without Hash, Raw and RollupFee. After a stop it has only
	// GasUsed and Trace, up to that point: the trace ends with the call to StopAt, unless it is full.
	TxResult
	Stopped bool
	Input   []byte // of the call to StopAt
	// Cost is what the sender would pay in wei, L1 data and the operator fee included. It is nil after a stop, or with Err.
	Cost *big.Int
	// Effects is nil if they are unknown: after a stop, with Err, if the call has not asked, or if the engine is too old.
	Effects Effects
	// Then has the outcomes of Call.Then, as far as they have begun.
	Then []Probed
}

// Effects are the accounts that a call leaves with other storage or another balance, or that have created a contract in a call
// that is no creation itself. Each has the new values of its changed slots. Paying for gas does not count.
type Effects = map[common.Address]map[common.Hash]common.Hash

// Prober is a Session that can Probe.
type Prober interface {
	// Probe runs a call on the block so far, and leaves no trace of it. Traced and Hurried apply as to Include.
	Probe(ctx context.Context, call Call) (Probed, error)
}

// Probe calls that method of a session. After ErrCannotProbe the session stays usable.
func Probe(ctx context.Context, s Session, call Call) (Probed, error) {
	if p, ok := s.(Prober); ok {
		return p.Probe(ctx, call)
	}
	return Probed{}, ErrCannotProbe
}

// StorageReader is an Engine that can read storage.
type StorageReader interface {
	// Storage returns slots of an account at the head of the chain, in the order of the keys.
	Storage(ctx context.Context, account common.Address, keys []common.Hash) ([]common.Hash, error)
}

// Storage calls that method of an engine.
func Storage(ctx context.Context, e Engine, account common.Address, keys []common.Hash) ([]common.Hash, error) {
	if r, ok := e.(StorageReader); ok {
		return r.Storage(ctx, account, keys)
	}
	return nil, fmt.Errorf("reading storage of chain %s: %w", e.Chain(), errors.ErrUnsupported)
}
