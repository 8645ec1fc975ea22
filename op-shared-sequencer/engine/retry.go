package engine

import (
	"errors"
	"strings"

	"github.com/ethereum/go-ethereum/core"
)

// temporary are the reasons to leave out a transaction that may not apply to the next block.
// Over RPC only their text arrives.
var temporary = []error{core.ErrNonceTooHigh, core.ErrFeeCapTooLow, ErrCold}

// throttled is the operator's limit, which op-batcher raises again.
var throttled = []error{errors.New("DA size limit reached")}

// full are further ones: the protocol's limits of a block.
var full = []error{core.ErrGasLimitReached, errors.New("DA footprint would exceed the block gas limit"), errors.New("block size limit reached")}

// BlockFull says whether a transaction could not be included (TxResult.Err) because the block has no room for it.
func BlockFull(err error) bool { return isOneOf(err, full) }

// NoRoom is BlockFull, and also true for a throttled block.
func NoRoom(err error) bool { return BlockFull(err) || isOneOf(err, throttled) }

// MayFitLater says whether a transaction that could not be included (TxResult.Err) may fit
// into a later block as it is: the block was full, the base fee was too high, a
// transaction with an earlier nonce is still missing, or its state is (ErrCold).
func MayFitLater(err error) bool { return NoRoom(err) || isOneOf(err, temporary) }

func isOneOf(err error, reasons []error) bool {
	if err == nil {
		return false
	}
	for _, l := range reasons {
		if errors.Is(err, l) || strings.Contains(err.Error(), l.Error()) {
			return true
		}
	}
	return false
}
