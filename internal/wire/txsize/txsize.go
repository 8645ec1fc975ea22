// Package txsize refuses a stranger's transaction whose numbers are too long. RLP allows megabytes for each, and writing those in
// decimal, as errors and logs do, takes seconds.
//
// It is for public methods only. Where blocks, batches or proposals are read, a further limit would change which are valid.
package txsize

import (
	"fmt"
	"math/big"

	"github.com/ethereum/go-ethereum/core/types"
)

const maxBits = 256

type number struct {
	name  string
	value *big.Int // nil in a type that has none
}

// Check covers all numbers. Call it before the sender is recovered.
func Check(tx *types.Transaction) error {
	v, r, s := tx.RawSignatureValues()
	if err := check(number{"chain ID", tx.ChainId()}, number{"signature's v", v}, number{"signature's r", r}, number{"signature's s", s}); err != nil {
		return err
	}
	return CheckAmounts(tx)
}

// CheckAmounts covers those that recovering the sender lets pass.
func CheckAmounts(tx *types.Transaction) error {
	return check(number{"value", tx.Value()}, number{"fee cap", tx.GasFeeCap()}, number{"tip", tx.GasTipCap()})
}

func check(numbers ...number) error {
	for _, n := range numbers {
		if n.value != nil && n.value.BitLen() > maxBits {
			return fmt.Errorf("its %s has %d bits, expected at most %d", n.name, n.value.BitLen(), maxBits)
		}
	}
	return nil
}
