package client

import (
	"bytes"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/merkle"
)

// The ABI types of the structs in Certificates.sol.
const (
	certificateType = "((uint64,bytes32,uint64,uint64,uint64,bytes32,bytes32,bytes32,bytes32),uint64,bytes32,bytes32[],bytes)"
	blockType       = "(uint64,uint64,uint8,bytes32,bytes32,bytes32,uint64,uint64,uint64,bytes32,bytes32)"
	proofType       = "(" + blockType + ",bytes32[],uint64,bytes32,bytes32,bytes32[],bytes[])"
)

// VerifierArgs returns the arguments of the constructor of the contract CertificateVerifier.
func (t Trust) VerifierArgs() []byte { return static(t.Set, word(t.Epoch), t.Signers).data }

// VerifyCall returns the calldata of CertificateVerifier.verify.
func (c *Certificate) VerifyCall() []byte { return calldata("verify("+certificateType+")", c.abi()) }

// HandOverCall returns the calldata of CertificateVerifier.handOver.
func (c *Certificate) HandOverCall() []byte {
	return calldata("handOver("+certificateType+")", c.abi())
}

// ReceiptCall returns the calldata of CertificateVerifier.verifyReceipt. Error: ErrUnproven if the chain has no block.
func (c *Certificate) ReceiptCall(p *ReceiptProof) ([]byte, error) {
	s := &c.Statement
	i := slices.IndexFunc(s.Blocks, func(b AgreedBlock) bool { return b.ChainID == p.ChainID })
	if i < 0 {
		return nil, unproven("height %d has no block of chain %d", s.Height, p.ChainID)
	}
	nodes := make([]abiValue, len(p.Nodes))
	for i, node := range p.Nodes {
		nodes[i] = abiBytes(node)
	}
	proof := tuple(static(s.Blocks[i].words()...), hashes(merkle.Path(s.leaves(), i)), static(word(p.Index), p.TxHash, p.BundleHash),
		hashes(p.Path), counted(len(nodes), tuple(nodes...).data))
	return calldata("verifyReceipt("+certificateType+","+proofType+")", c.abi(), proof), nil
}

func (c *Certificate) abi() abiValue {
	var members []common.Hash
	for _, m := range c.Signers.Members {
		members = append(members, m.Word())
	}
	var signatures []byte
	for _, signature := range c.Signatures {
		signatures = append(signatures, signature...)
	}
	s := &c.Statement
	return tuple(static(word(s.Height), s.Subblock, word(s.Slot), word(s.Index), word(s.GivenUp), s.Signers, s.Next, s.Extension, s.BlocksRoot()),
		static(word(c.Signers.Epoch), c.Signers.Previous), hashes(members), abiBytes(signatures))
}

// abiValue is an encoded value. The head of a tuple has a dynamic one's offset, and a static one itself.
type abiValue struct {
	data    []byte
	dynamic bool
}

func static(words ...common.Hash) (v abiValue) {
	for _, w := range words {
		v.data = append(v.data, w[:]...)
	}
	return v
}

func counted(n int, data []byte) abiValue {
	return abiValue{append(word(uint64(n)).Bytes(), data...), true}
}

func hashes(list []common.Hash) abiValue { return counted(len(list), static(list...).data) }

func abiBytes(data []byte) abiValue {
	return counted(len(data), common.RightPadBytes(data, (len(data)+31)/32*32))
}

// tuple encodes values of which at least one is dynamic.
func tuple(values ...abiValue) abiValue {
	offset := 0
	for _, v := range values {
		if v.dynamic {
			offset += common.HashLength
		} else {
			offset += len(v.data)
		}
	}
	var head, tail bytes.Buffer
	for _, v := range values {
		if v.dynamic {
			head.Write(word(uint64(offset + tail.Len())).Bytes())
			tail.Write(v.data)
		} else {
			head.Write(v.data)
		}
	}
	return abiValue{append(head.Bytes(), tail.Bytes()...), true}
}

func calldata(function string, args ...abiValue) []byte {
	return append(crypto.Keccak256([]byte(function))[:4], tuple(args...).data...)
}
