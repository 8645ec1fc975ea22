package ledger

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// sampleIndex returns an encoded index, and the size of the content that it describes.
func sampleIndex(chains int, lane uint64) (encoded []byte, content int) {
	idx := slotIndex{1e9, common.Hash{1}, common.Hash{2}, []uint64{300}, nil, nil, 7, lane}
	for id := range sequence.ChainID(chains) {
		idx.Openings = append(idx.Openings, openingIndex{id, common.Hash{3}, 5000})
		idx.Payloads = append(idx.Payloads, payloadIndex{id, common.Hash{4}, common.Hash{3}, 5000, formV4, 600})
	}
	return encodeBody(kindSlot, &idx)[1:], 300 + 7 + int(lane) + 600*chains
}

func TestIndexIsParsedAsRLP(t *testing.T) {
	t.Parallel()
	same := func(data []byte) {
		var decoded slotIndex
		rlpErr := rlp.DecodeBytes(data, &decoded)
		parsed, err := parseSlotIndex(data)
		require.Equal(t, rlpErr == nil, err == nil, "%x: %v, %v", data, rlpErr, err)
		if err == nil {
			require.Equal(t, encodeBody(kindSlot, &decoded), encodeBody(kindSlot, parsed))
		}
	}
	for n := range 3 {
		whole, _ := sampleIndex(n, uint64(n))
		same(whole)
		same(slices.Concat(whole, []byte{1}))
		for at, was := range whole {
			same(whole[:at])
			for _, value := range []byte{0, 1, 0x80, 0x81, 0x89, 0xb8, 0xc0, 0xf8, 0xff, was - 1, was + 1} {
				same(slices.Concat(whole[:at], []byte{value}, whole[at+1:]))
			}
		}
	}
}

// Open decodes the index of each retained slot.
func TestIndexTakesFewAllocations(t *testing.T) {
	encoded, content := sampleIndex(29, 0)
	front := binary.LittleEndian.AppendUint32([]byte{kindSlot}, uint32(len(encoded)))
	front = append(front, encoded...)
	var err error
	allocations := testing.AllocsPerRun(100, func() { _, _, err = decodeIndexFront(front, content) })
	require.NoError(t, err)
	require.LessOrEqual(t, allocations, 4.0)
}
