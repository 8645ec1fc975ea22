package bundlepool

import (
	"errors"
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Errors of Add, Cancel and Done that are not about the bundle itself.
var (
	// ErrPoolFull: the pool has no room for the bundle now.
	ErrPoolFull = errors.New("bundle pool is full")
	// ErrSenderLimit: a sender in the bundle has too many pending bundles.
	ErrSenderLimit = errors.New("too many pending bundles of one sender")
	// ErrUnknownBundle: never received, or finished so long ago that it was forgotten.
	ErrUnknownBundle = errors.New("unknown bundle")
	// ErrNotPending: the bundle has already come to an end.
	ErrNotPending = errors.New("bundle is not pending")
	// ErrCancelled: the bundle was cancelled or replaced, and is not taken again.
	ErrCancelled = errors.New("bundle was cancelled or replaced")
	// ErrUnderpriced: another bundle of the same replacement ID waits, or was executed, and
	// this one does not bid enough to take its place.
	ErrUnderpriced = errors.New("bid is too low to replace a bundle")
	// ErrNotSender: who signed the cancellation sent no transaction of the bundle.
	ErrNotSender = errors.New("not signed by a sender of the bundle")
	// ErrBadOutcome: an outcome that does not fit its bundle.
	ErrBadOutcome = errors.New("outcome does not fit the bundle")
)

// What can be wrong with a bundle: the kinds of an InvalidError.
var (
	ErrEmpty        = errors.New("empty")
	ErrTooManyItems = errors.New("too many items")
	ErrTooLarge     = errors.New("too large")
	ErrExpired      = errors.New("expired")
	ErrTooFarAhead  = errors.New("expiry too far ahead")
	ErrUnknownChain = errors.New("unknown chain")
	ErrMalformed    = errors.New("malformed transaction")
	ErrTxType       = errors.New("transaction type not accepted")
	ErrWrongChain   = errors.New("signed for another chain")
	ErrSignature    = errors.New("invalid signature")
	ErrDuplicate    = errors.New("duplicate transaction")
	ErrNonceOrder   = errors.New("nonces not ascending")
	ErrGas          = errors.New("gas limit not acceptable")
	ErrRelay        = errors.New("nothing to relay")
	ErrInvalidTx    = errors.New("invalid transaction")
	ErrTerms        = errors.New("terms not acceptable")
	ErrNonceUsed    = errors.New("nonce is used already")
	ErrFollows      = errors.New("cannot follow")
	ErrVersion      = errors.New("needs a later protocol version")
	ErrSandwich     = errors.New("stands before a public transaction")
	ErrMark         = errors.New("marked for another bundle")
	ErrUndone       = errors.New("part of an undone bundle")
	ErrEnvelope     = errors.New("invalid envelope")
	ErrEpoch        = errors.New("wrong key")
	ErrUnfunded     = errors.New("sender without funds")
)

// InvalidError says why a bundle is refused and what was expected, in one line. The
// bundle as it is can never be accepted, except when Kind is ErrTooFarAhead; or ErrNonceUsed, and
// an L1 reorg takes back what has used the nonce; or ErrSandwich, and the transaction is no longer public.
type InvalidError struct {
	Item   int // index of the item, -1 if the bundle as a whole is meant
	Chain  sequence.ChainID
	Kind   error // one of the Err… above
	Detail string
}

func (e *InvalidError) Error() string {
	if e.Item < 0 {
		return fmt.Sprintf("bundle: %s: %s", e.Kind, e.Detail)
	}
	return fmt.Sprintf("item %d on chain %s: %s: %s", e.Item, e.Chain, e.Kind, e.Detail)
}

func (e *InvalidError) Unwrap() error { return e.Kind }

// invalid is an InvalidError about a bundle as a whole.
func invalid(kind error, format string, args ...any) error {
	return &InvalidError{Item: -1, Kind: kind, Detail: fmt.Sprintf(format, args...)}
}

var reasons = []struct {
	err  error
	name string
}{
	{ErrPoolFull, "pool-full"},
	{ErrSenderLimit, "sender-limit"},
	{ErrEmpty, "empty"},
	{ErrTooManyItems, "too-many-items"},
	{ErrTooLarge, "too-large"},
	{ErrExpired, "expired"},
	{ErrTooFarAhead, "too-far-ahead"},
	{ErrUnknownChain, "unknown-chain"},
	{ErrMalformed, "malformed"},
	{ErrTxType, "transaction-type"},
	{ErrWrongChain, "wrong-chain"},
	{ErrSignature, "signature"},
	{ErrDuplicate, "duplicate"},
	{ErrNonceOrder, "nonce-order"},
	{ErrGas, "gas"},
	{ErrRelay, "relay"},
	{ErrInvalidTx, "invalid-transaction"},
	{ErrTerms, "terms"},
	{ErrNonceUsed, "nonce-used"},
	{ErrFollows, "follows"},
	{ErrVersion, "version"},
	{ErrSandwich, "sandwich"},
	{ErrMark, "mark"},
	{ErrUndone, "undone"},
	{ErrEnvelope, "envelope"},
	{ErrEpoch, "epoch"},
	{ErrUnfunded, "unfunded"},
	{ErrCancelled, "cancelled"},
	{ErrUnderpriced, "underpriced"},
}

// Reason names why a bundle is not taken in, in one of a fixed set of words; "" for an error
// that is none of the pool's. The RPC and the metrics use the same words.
func Reason(err error) string {
	for _, r := range reasons {
		if errors.Is(err, r.err) {
			return r.name
		}
	}
	return ""
}
