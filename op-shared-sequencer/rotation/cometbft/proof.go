package cometbft

import (
	"fmt"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/rlp"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// proof connects a height's votes with its subblock. To everyone who has the operators' keys, votes
// with their proof show that this subblock was agreed on, and who led the height.
type proof struct {
	header       *types.Header
	signature    operators.Signature // the leader's, of the subblock
	round        uint64              // that the leader signed for
	ratification *operators.Ratification
	changes      [][]byte // of the set, in the same block
}

// In the ledger, a proof follows the votes as further fields of their protobuf message. Versions that
// do not know these fields skip them.
const (
	fieldHeader       protowire.Number = 101 // CometBFT's header, protobuf
	fieldSignature    protowire.Number = 102
	fieldChange       protowire.Number = 103 // repeated
	fieldRound        protowire.Number = 104 // RLP, unless it is 0
	fieldRatification protowire.Number = 105 // RLP
)

func (p *proof) appendTo(votes []byte) ([]byte, error) {
	header, err := p.header.ToProto().Marshal()
	if err != nil {
		return nil, err
	}
	field := func(n protowire.Number, data []byte) {
		votes = protowire.AppendBytes(protowire.AppendTag(votes, n, protowire.BytesType), data)
	}
	field(fieldHeader, header)
	field(fieldSignature, p.signature[:])
	for _, c := range p.changes {
		field(fieldChange, c)
	}
	if p.round != 0 {
		field(fieldRound, rlp.AppendUint64(nil, p.round))
	}
	if p.ratification != nil {
		enc, err := rlp.EncodeToBytes(p.ratification)
		if err != nil {
			return nil, err
		}
		field(fieldRatification, enc)
	}
	return votes, nil
}

// parseVotes decodes votes and their proof, nil if they have none.
func parseVotes(data []byte) (*types.Commit, *proof, error) {
	var pc cmtproto.Commit
	if err := pc.Unmarshal(data); err != nil {
		return nil, nil, fmt.Errorf("votes: %w", err)
	}
	commit, err := types.CommitFromProto(&pc)
	if err != nil {
		return nil, nil, fmt.Errorf("votes: %w", err)
	}
	var p proof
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
		if n < fieldHeader || n > fieldRatification {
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
	if p.header == nil {
		return commit, nil, nil
	}
	return commit, &p, nil
}

func (p *proof) setField(n protowire.Number, value []byte) error {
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
		p.header = &header
	case fieldSignature:
		if len(value) != len(p.signature) {
			return fmt.Errorf("the leader's signature has %d bytes, expected %d", len(value), len(p.signature))
		}
		p.signature = operators.Signature(value)
	case fieldChange:
		p.changes = append(p.changes, value)
	case fieldRound:
		return rlp.DecodeBytes(value, &p.round)
	case fieldRatification:
		p.ratification = new(operators.Ratification)
		return rlp.DecodeBytes(value, p.ratification)
	}
	return nil
}
