package operators

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Limits of what a registry tells a set. They are part of the rules.
const (
	// MaxUpdateEntries is how many entries one block carries.
	MaxUpdateEntries = 64
	// MaxBondedPower is the most power that an entry can give.
	MaxBondedPower = math.MaxUint16
	// MaxNodeBytes is the longest address of a node.
	MaxNodeBytes = 300
	// MaxClaimAge is for how many heights a claim shows that its node runs.
	MaxClaimAge = 256

	maxUpdateBytes = 64 << 10
	// updatePrefix tells an update from an approval, which is an RLP list.
	updatePrefix = 1
)

// Entry is one of the registry's. It replaces the earlier ones of its operator, or of its chain if that is not zero.
// Power 0 means "out".
type Entry struct {
	Operator Operator
	Node     string // nodeID@host:port
	Chain    sequence.ChainID
}

// Bounded returns the entry as blocks carry it. Anybody can write entries, so one that is too long must not block the rest.
func (e Entry) Bounded() Entry {
	if len(e.Operator.Name) > MaxNameBytes {
		e.Operator.Name = ""
	}
	if len(e.Node) > MaxNodeBytes || bytes.ContainsFunc([]byte(e.Node), func(r rune) bool { return r <= ' ' || r > '~' }) {
		e.Node = ""
	}
	return e
}

// Claim shows that an operator's node runs, and has both keys. Without one, absent operators could get a third of the power,
// and halt the set for good.
type Claim struct {
	Address   common.Address
	Height    uint64 // that the node has committed
	Signature Signature
	Consensus [ed25519.SignatureSize]byte
	// ChainID, from protocol version 3 on, says that Consensus signs the digest within a proposal for that CometBFT chain. Remote
	// signers sign only proposals and votes.
	ChainID string `rlp:"optional" json:",omitempty"`
}

var claimDomain = crypto.Keccak256Hash([]byte("op-shared-sequencer/claim/1"))

// maxChainIDBytes is CometBFT's limit.
const maxChainIDBytes = 50

func (c *Claim) message(setID common.Hash) []byte {
	return slices.Concat(claimDomain[:], setID[:], c.Address[:], binary.BigEndian.AppendUint64(nil, c.Height))
}

// consensusMessage is what the consensus key signs. The proposal is in CometBFT's canonical protobuf, for a round that no set reaches.
func (c *Claim) consensusMessage(digest common.Hash) []byte {
	if c.ChainID == "" {
		return digest[:]
	}
	p := binary.LittleEndian.AppendUint64([]byte{0x08, 0x20, 0x11}, c.Height)
	p = binary.LittleEndian.AppendUint64(append(p, 0x19), math.MaxInt32)
	p = binary.AppendUvarint(append(p, 0x20), math.MaxUint64)                                                              // POL round -1
	p = slices.Concat(p, []byte{0x2a, 0x48, 0x0a, 0x20}, digest[:], []byte{0x12, 0x24, 0x08, 0x01, 0x12, 0x20}, digest[:]) // block ID
	p = slices.Concat(p, []byte{0x32, 0x02, 0x08, 0x01, 0x3a, byte(len(c.ChainID))}, []byte(c.ChainID))                    // time 1, and the chain
	return append(binary.AppendUvarint(nil, uint64(len(p))), p...)
}

// SignClaim signs a height with an operator's two keys.
func SignClaim(setID common.Hash, height uint64, key *ecdsa.PrivateKey, consensus ed25519.PrivateKey) (Claim, error) {
	c := Claim{Height: height}
	err := c.Sign(setID, keys.Local(key), func(digest common.Hash) ([]byte, error) { return ed25519.Sign(consensus, digest[:]), nil })
	return c, err
}

// Sign is SignClaim for keys that may be remote.
func (c *Claim) Sign(setID common.Hash, key keys.Key, consensus func(digest common.Hash) ([]byte, error)) error {
	c.Address = key.Address()
	signature, err := consensus(crypto.Keccak256Hash(c.message(setID)))
	if err != nil {
		return err
	}
	copy(c.Consensus[:], signature)
	c.Signature, err = sign(c.message(setID), key)
	return err
}

// Encode is the canonical encoding: RLP.
func (c *Claim) Encode() []byte { return mustEncode(c) }

// DecodeClaim reads what Encode wrote.
func DecodeClaim(data []byte) (c Claim, err error) {
	if rlp.DecodeBytes(data, &c) != nil || !encodesTo(&c, data) {
		return c, fmt.Errorf("%w claim: expected the RLP of an address, a height and two signatures", ErrMalformed)
	}
	return c, c.Signature.Check()
}

// Update is what a sealing block carries for a set with a registry.
type Update struct {
	From    uint64 // index of the first entry
	Entries []Entry
	Claims  []Claim
}

// Encode returns the update as a block's transaction.
func (u *Update) Encode() []byte { return append([]byte{updatePrefix}, mustEncode(u)...) }

// IsUpdate says whether a block's transaction is meant as an update.
func IsUpdate(tx []byte) bool { return len(tx) > 0 && tx[0] == updatePrefix }

// DecodeUpdate reads what Encode wrote, and checks that it is well formed.
func DecodeUpdate(tx []byte) (*Update, error) {
	u := new(Update)
	framed := IsUpdate(tx) && len(tx) <= maxUpdateBytes
	if !framed || rlp.DecodeBytes(tx[1:], u) != nil || !encodesTo(u, tx[1:]) {
		return nil, fmt.Errorf("%w update: expected byte %d and at most %d bytes of RLP", ErrMalformed, updatePrefix, maxUpdateBytes)
	}
	if len(u.Entries) > MaxUpdateEntries || len(u.Claims) > MaxOperators || len(u.Entries)+len(u.Claims) == 0 {
		return nil, fmt.Errorf("%w update: %d entries and %d claims, expected some, and at most %d and %d",
			ErrMalformed, len(u.Entries), len(u.Claims), MaxUpdateEntries, MaxOperators)
	}
	for i, e := range u.Entries {
		if e != e.Bounded() {
			return nil, fmt.Errorf("%w update: the name or node of entry %d is too long, or not printable", ErrMalformed, u.From+uint64(i))
		}
	}
	for i := range u.Claims {
		if err := u.Claims[i].Signature.Check(); err != nil {
			return nil, err
		}
	}
	return u, nil
}
