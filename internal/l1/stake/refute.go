package stake

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/lmittmann/w3"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
)

// The ABI types of the structs in Certificates.sol.
const (
	statementType   = "(uint64 height, bytes32 subblock, uint64 slot, uint64 index, uint64 givenUp, bytes32 signers, bytes32 next, bytes32 extension, bytes32 blocksRoot)"
	certificateType = "(" + statementType + " statement, uint64 epoch, bytes32 previous, bytes32[] members, bytes signatures)"
)

var (
	funcVerify       = w3.MustNewFunc("verify("+certificateType+")", "")
	funcSlashHistory = w3.MustNewFunc("slashHistory("+statementType+","+statementType+",bytes[2])", "")
	funcStatement    = w3.MustNewFunc("statement("+statementType+")", "")

	statementDomain = crypto.Keccak256([]byte("op-shared-sequencer/certificate/1"))
)

// Shown is a certificate as contracts get it. It has only the root of its blocks, which is all that a forger has to publish.
type Shown struct {
	Statement  shownStatement
	Epoch      uint64
	Previous   [32]byte
	Members    [][32]byte
	Signatures []byte
}

type shownStatement struct {
	Height                               uint64
	Subblock                             [32]byte
	Slot, Index, GivenUp                 uint64
	Signers, Next, Extension, BlocksRoot [32]byte
}

// ReadShown reads the calldata of a call whose first argument is a certificate, as in all calls of the verifiers.
func ReadShown(calldata []byte) (*Shown, error) {
	args, err := funcVerify.Args.Unpack(calldata[min(4, len(calldata)):])
	if err != nil {
		return nil, errors.New("expected the calldata of a call whose first argument is a certificate")
	}
	return abi.ConvertType(args[0], new(Shown)).(*Shown), nil
}

func (s *shownStatement) root() common.Hash {
	return crypto.Keccak256Hash(encode(funcStatement, *s)[4+2*common.HashLength:]) // all after the height and subblock
}

func (s *shownStatement) digest(set common.Hash) common.Hash {
	return crypto.Keccak256Hash(statementDomain, set[:], encode(funcStatement, *s)[4:][:2*common.HashLength], s.root().Bytes())
}

// precludes says whether no history that has s has a higher statement.
func (s *shownStatement) precludes(higher *shownStatement) bool {
	before, timed := stamp.Time(s.Extension)
	after, both := stamp.Time(higher.Extension)
	return (s.Next != s.Signers && higher.Signers == s.Signers) || (timed && both && after < before)
}

func (c *Shown) signatures(set common.Hash) map[common.Address]hexutil.Bytes {
	by, digest := map[common.Address]hexutil.Bytes{}, c.Statement.digest(set)
	for signature := range slices.Chunk(c.Signatures, crypto.SignatureLength) {
		if signer, err := client.RecoverSigner(digest, signature); err == nil {
			by[signer] = signature
		}
	}
	return by
}

// Contradictions returns a proof against each key that has signed both certificates, if no history of the set has both.
// Only a second registry takes those of two heights.
func Contradictions(set common.Hash, a, b *Shown) (proofs []Proof) {
	if a.Statement.Height > b.Statement.Height {
		a, b = b, a
	}
	low, high := &a.Statement, &b.Statement
	if *low == *high || (low.Height < high.Height && !low.precludes(high)) {
		return nil
	}
	second := b.signatures(set)
	for signer, signature := range a.signatures(set) {
		if second[signer] == nil {
			continue
		}
		data := encode(funcSlashHistory, *low, *high, [2][]byte{signature, second[signer]})
		if low.Height == high.Height {
			data = (&client.StatementEvidence{
				Height: hexutil.Uint64(low.Height), Subblocks: [2]common.Hash{low.Subblock, high.Subblock},
				Roots: [2]common.Hash{low.root(), high.root()}, Signatures: [2]hexutil.Bytes{signature, second[signer]},
			}).SlashCall()
		}
		proofs = append(proofs, Proof{signer, data})
	}
	slices.SortFunc(proofs, func(x, y Proof) int { return x.Operator.Cmp(y.Operator) })
	return proofs
}

// Archive is what a node keeps. A certificate that it lacks is nil.
type Archive interface {
	Newest(context.Context) (*client.Certificate, error)
	At(ctx context.Context, height uint64) (*client.Certificate, error)
	HandOver(ctx context.Context, epoch uint64) (*client.Certificate, error)
}

// Refute returns the proofs that an archive has against the signers of a certificate, one for each. spec/certificates.md says
// why it looks where it does. There are none against the set's own, and perhaps none yet against one from the last minutes.
func Refute(ctx context.Context, archive Archive, set common.Hash, suspect *Shown) ([]Proof, error) {
	newest, err := archive.Newest(ctx)
	if err != nil || newest == nil {
		return nil, err
	}
	height, tip := suspect.Statement.Height, uint64(newest.Statement.Height)
	kept := []*client.Certificate{newest, nil, nil}
	if kept[1], err = archive.HandOver(ctx, suspect.Epoch); err != nil {
		return nil, fmt.Errorf("the hand-over of epoch %d: %w", suspect.Epoch, err)
	}
	if kept[2], err = firstFrom(ctx, archive, height, tip); err != nil {
		return nil, fmt.Errorf("certificates from height %d on: %w", height, err)
	}
	var proofs []Proof
	for _, c := range slices.DeleteFunc(kept, func(c *client.Certificate) bool { return c == nil }) {
		own, err := ReadShown(c.VerifyCall())
		if err != nil {
			return nil, err
		}
		for _, p := range Contradictions(set, own, suspect) {
			if !slices.ContainsFunc(proofs, func(q Proof) bool { return q.Operator == p.Operator }) {
				proofs = append(proofs, p)
			}
		}
	}
	return proofs, nil
}

// firstFrom returns the certificate of a height. If that is pruned, it bisects for the oldest one below the tip.
func firstFrom(ctx context.Context, archive Archive, height, tip uint64) (first *client.Certificate, _ error) {
	for low, high, at := height, tip, height; low < high; at = low + (high-low)/2 {
		c, err := archive.At(ctx, at)
		switch {
		case err != nil:
			return nil, err
		case c == nil:
			low = at + 1
		default:
			first = c
			high = at
		}
	}
	return first, nil
}
