package enginetest

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/vm"
)

// ReadsByBlock is the code of a contract that makes n reads, with SLOAD or BALANCE. Their keys depend on the block's
// number, so they are cold in every block. The gas of one transaction suffices for 7,800 slots.
func ReadsByBlock(read vm.OpCode, n uint16) []byte {
	// for i := n; i != 0; i-- { read(number<<32 + i) }
	return common.FromHex(fmt.Sprintf("61%04x5b804360201b01%02x50600190038060035700", n, byte(read)))
}
