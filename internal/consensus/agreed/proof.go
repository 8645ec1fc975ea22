package agreed

import (
	"fmt"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/rlp"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Proof connects a height's votes with its subblock. To everyone who has the operators' keys, votes
// with their proof show that this subblock was agreed on, and who led the height.
type Proof struct {
	Header       *types.Header
	Signature    operators.Signature // the leader's, of the subblock
	Round        uint64              // that the leader signed for
	Ratification *operators.Ratification
	Carried      [][]byte           // all of them, also those that cannot be decoded
	Evidence     types.EvidenceList // from protocol version 3 on, where it changes the set
}

// In the ledger, a proof follows the votes as further fields of their protobuf message. Versions that
// do not know these fields skip them.
const (
	fieldHeader       protowire.Number = 101 // CometBFT's header, protobuf
	fieldSignature    protowire.Number = 102
	fieldChange       protowire.Number = 103 // repeated
	fieldRound        protowire.Number = 104 // RLP, unless it is 0
	fieldRatification protowire.Number = 105 // RLP
	fieldEvidence     protowire.Number = 106 // CometBFT's, protobuf; repeated
)

// Prove returns the proof of a block with a header.
func (b *Block) Prove(header *types.Header) *Proof {
	return &Proof{Header: header, Signature: b.Signed.Signature, Round: b.Signed.Round, Ratification: b.Signed.Ratification, Carried: b.Carried}
}

// EncodeVotes returns votes in the form of the ledger, with their proof unless that is nil.
func EncodeVotes(commit *types.Commit, p *Proof) ([]byte, error) {
	votes, err := commit.ToProto().Marshal()
	if err != nil || p == nil {
		return votes, err
	}
	return p.appendTo(votes)
}

func (p *Proof) appendTo(votes []byte) ([]byte, error) {
	header, err := p.Header.ToProto().Marshal()
	if err != nil {
		return nil, err
	}
	field := func(n protowire.Number, data []byte) {
		votes = protowire.AppendBytes(protowire.AppendTag(votes, n, protowire.BytesType), data)
	}
	field(fieldHeader, header)
	field(fieldSignature, p.Signature[:])
	for _, c := range p.Carried {
		field(fieldChange, c)
	}
	if p.Round != 0 {
		field(fieldRound, rlp.AppendUint64(nil, p.Round))
	}
	if p.Ratification != nil {
		enc, err := rlp.EncodeToBytes(p.Ratification)
		if err != nil {
			return nil, err
		}
		field(fieldRatification, enc)
	}
	for _, ev := range p.Evidence {
		m, err := types.EvidenceToProto(ev)
		if err != nil {
			return nil, err
		}
		enc, err := m.Marshal()
		if err != nil {
			return nil, err
		}
		field(fieldEvidence, enc)
	}
	return votes, nil
}

// ParseVotes decodes votes and their proof, nil if they have none.
func ParseVotes(data []byte) (*types.Commit, *Proof, error) {
	var pc cmtproto.Commit
	if err := pc.Unmarshal(data); err != nil {
		return nil, nil, fmt.Errorf("votes: %w", err)
	}
	commit, err := types.CommitFromProto(&pc)
	if err != nil {
		return nil, nil, fmt.Errorf("votes: %w", err)
	}
	var p Proof
	for len(data) > 0 {
		n, kind, size := protowire.ConsumeTag(data)
		if size < 0 {
			return nil, nil, fmt.Errorf("votes: %w", protowire.ParseError(size))
		}
		data = data[size:]
		if size = protowire.ConsumeFieldValue(n, kind, data); size < 0 {
			return nil, nil, fmt.Errorf("votes: %w", protowire.ParseError(size))
		}
		value := data[:size]
		data = data[size:]
		if n < fieldHeader || n > fieldEvidence {
			continue
		}
		if kind != protowire.BytesType {
			return nil, nil, fmt.Errorf("proof of the votes: field %d has type %d", n, kind)
		}
		value, _ = protowire.ConsumeBytes(value)
		if err := p.setField(n, value); err != nil {
			return nil, nil, fmt.Errorf("proof of the votes: %w", err)
		}
	}
	if p.Header == nil {
		return commit, nil, nil
	}
	return commit, &p, nil
}

func (p *Proof) setField(n protowire.Number, value []byte) error {
	switch n {
	case fieldHeader:
		var h cmtproto.Header
		if err := h.Unmarshal(value); err != nil {
			return err
		}
		header, err := types.HeaderFromProto(&h)
		if err != nil {
			return err
		}
		p.Header = &header
	case fieldSignature:
		if len(value) != len(p.Signature) {
			return fmt.Errorf("the leader's signature has %d bytes, expected %d", len(value), len(p.Signature))
		}
		p.Signature = operators.Signature(value)
	case fieldChange:
		p.Carried = append(p.Carried, value)
	case fieldEvidence:
		var m cmtproto.Evidence
		if err := m.Unmarshal(value); err != nil {
			return err
		}
		ev, err := types.EvidenceFromProto(&m)
		p.Evidence = append(p.Evidence, ev)
		return err
	case fieldRound:
		return rlp.DecodeBytes(value, &p.Round)
	case fieldRatification:
		p.Ratification = new(operators.Ratification)
		return rlp.DecodeBytes(value, p.Ratification)
	}
	return nil
}
