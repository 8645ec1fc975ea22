// Package stamp is the extension of statements whose set follows a second registry, and the rules that their time gives.
// spec/certificates.md defines them, and Stamps.sol and CertificateVerifierV2.sol are their other side.
package stamp

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
)

// Times of CertificateVerifierV2, in seconds.
const (
	// Window is for how long it accepts a certificate.
	Window = 60 * 60
	// EvidenceTime is for how long afterwards the signers can be slashed for it.
	EvidenceTime = 24 * 60 * 60
)

const (
	timeBytes = 5
	hashBytes = 19
	maxTime   = 1<<(8*timeBytes) - 1
)

var tag = crypto.Keccak256([]byte("op-shared-sequencer/stamp/1"))[:common.HashLength-timeBytes-hashBytes]

// Make returns the extension with a time and the hash of a standing.
func Make(time uint64, standing common.Hash) common.Hash {
	return common.Hash(slices.Concat(tag, binary.BigEndian.AppendUint64(nil, min(time, maxTime))[8-timeBytes:], standing[:hashBytes]))
}

// Time returns the time in an extension, if it has one.
func Time(extension common.Hash) (uint64, bool) {
	if !bytes.HasPrefix(extension[:], tag) {
		return 0, false
	}
	return binary.BigEndian.Uint64(extension[len(tag):]) >> (8 * (8 - timeBytes)), true
}
