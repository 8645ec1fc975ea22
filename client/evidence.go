package client

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// StatementEvidence is two signatures of an operator under different statements of one height.
type StatementEvidence struct {
	Signer     common.Address   `json:"signer"`
	Height     hexutil.Uint64   `json:"height"`
	Subblocks  [2]common.Hash   `json:"subblocks"`
	Roots      [2]common.Hash   `json:"roots"`
	Signatures [2]hexutil.Bytes `json:"signatures"`
}

// Conflicts returns the evidence against each key that has signed both certificates, if they differ about one height of one
// set. It needs no trust: a signature counts against its key, whatever signers or quorum the certificate claims.
func Conflicts(a, b *Certificate) (out []StatementEvidence) {
	x, y := &a.Statement, &b.Statement
	first, second := x.Digest(), y.Digest()
	if x.Set != y.Set || x.Height != y.Height || first == second {
		return nil
	}
	signed := map[common.Address]hexutil.Bytes{}
	for _, signature := range a.Signatures {
		if signer, err := RecoverSigner(first, signature); err == nil {
			signed[signer] = signature
		}
	}
	for _, signature := range b.Signatures {
		signer, err := RecoverSigner(second, signature)
		if err != nil || signed[signer] == nil {
			continue
		}
		out = append(out, StatementEvidence{
			Signer: signer, Height: x.Height, Subblocks: [2]common.Hash{x.Subblock, y.Subblock}, Roots: [2]common.Hash{x.Root(), y.Root()},
			Signatures: [2]hexutil.Bytes{signed[signer], signature},
		})
		delete(signed, signer)
	}
	return out
}

// SlashCall returns the calldata of OperatorRegistry.slashStatements.
func (e *StatementEvidence) SlashCall() []byte {
	return calldata("slashStatements(uint64,bytes32[2],bytes32[2],bytes[2])",
		static(word(e.Height)), static(e.Subblocks[:]...), static(e.Roots[:]...), bytesPair(e.Signatures))
}

// SlashCall returns the calldata of OperatorRegistry.slashSubblocks.
func (e *SubblockEvidence) SlashCall() []byte {
	return calldata("slashSubblocks(uint64,bytes32,bytes32[2],bytes[2])", static(word(e.Height), e.View), static(e.Hashes[:]...), bytesPair(e.Signatures))
}

func bytesPair(pair [2]hexutil.Bytes) abiValue { return tuple(abiBytes(pair[0]), abiBytes(pair[1])) }
