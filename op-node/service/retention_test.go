package service

import (
	"encoding/binary"
	"errors"
	"iter"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// shelf is a ledger of slots of three subblocks, in the order they were agreed.
type shelf struct {
	records []*ledger.Record
	reads   int
	err     error
}

func (s *shelf) add(slot sequence.Slot, height uint64) {
	r := &ledger.Record{Agreement: binary.BigEndian.AppendUint64(nil, height)}
	if height == 0 {
		r.Agreement = nil
	}
	for i := range uint64(3) {
		r.Subblocks = append(r.Subblocks, &sequence.Subblock{Slot: slot, Index: i})
	}
	s.records = append(s.records, r)
}

func (s *shelf) slots(from sequence.Slot) iter.Seq2[*ledger.Record, error] {
	return func(yield func(*ledger.Record, error) bool) {
		i := slices.IndexFunc(s.records, func(r *ledger.Record) bool { return r.Slot() >= from })
		if i < 0 {
			return
		}
		s.reads++
		yield(s.records[i], s.err)
	}
}

// Heights of slots that are safe on L1 may be dropped, and later ones are kept. The ledger is not read in each call.
func TestRetention(t *testing.T) {
	s := &shelf{}
	var safe sequence.Slot
	known := false
	r := &retention{
		log: log.NewLogger(log.DiscardHandler()), safe: func() (sequence.Slot, bool) { return safe, known }, slots: s.slots,
		heightOf: func(a []byte) (uint64, error) {
			if len(a) != 8 {
				return 0, errors.New("not an agreement")
			}
			return binary.BigEndian.Uint64(a), nil
		},
	}
	next := func() uint64 { // the next result that is computed
		h := r.height()
		for range computeEvery - 1 {
			require.Equal(t, h, r.height())
		}
		return h
	}
	require.Zero(t, next(), "nobody has said what is safe")
	safe, known = 100, true
	require.Zero(t, next(), "nothing is in the ledger")
	s.add(98, 0) // alone
	s.add(99, 3)
	for i := range uint64(10) {
		s.add(100+sequence.Slot(i), 6+3*i)
	}
	safe = 98
	require.Zero(t, next(), "the operator was alone then")
	require.Equal(t, 1, s.reads)
	safe = 104
	require.EqualValues(t, 16, next(), "the first of the three heights of slot 104")
	require.Equal(t, 2, s.reads)
	known, safe = false, 108
	require.EqualValues(t, 16, next(), "a driver starts again")
	known, s.err = true, errors.New("disk")
	require.EqualValues(t, 16, next())
	s.err = nil
	s.records[10].Agreement = []byte{1}
	require.EqualValues(t, 16, next(), "an agreement that cannot be read")
	safe = 1000
	require.EqualValues(t, 16, next(), "L1 is ahead of this operator")
	// Slots 103 to 105 again, after an L1 reorg: 103 counts where it was agreed first.
	for i := range uint64(3) {
		s.add(103+sequence.Slot(i), 36+3*i)
	}
	safe = 103
	require.EqualValues(t, 13, next())
}

// Messages are kept for as long as the chains' own configuration lets blocks be replaced.
func TestReplaceableFor(t *testing.T) {
	node := func(window uint64, beacon opnodeconfig.L1BeaconEndpointSetup) *opnodeconfig.Config {
		return &opnodeconfig.Config{Rollup: rollup.Config{SeqWindowSize: window}, Beacon: beacon}
	}
	nodes := map[eth.ChainID]*opnodeconfig.Config{
		eth.ChainIDFromUInt64(1): node(3600, nil),
		eth.ChainIDFromUInt64(2): node(14_400, &opnodeconfig.L1BeaconEndpointConfig{}),
		eth.ChainIDFromUInt64(3): node(14_400, &opnodeconfig.L1BeaconEndpointConfig{BeaconSlotDurationOverride: 2}),
	}
	for want, chains := range map[uint64][]sequence.ChainID{43_200: {1}, 172_800: {1, 2, 3}, 28_800: {3}} {
		require.Equal(t, want, replaceableFor(nodes, chains), "%v", chains)
	}
}

// The message history is opened with that time.
func TestHistoryOutlivesReorgs(t *testing.T) {
	cfg := hostConfig(t)
	cfg.Nodes[eth.ChainIDFromUInt64(902)].Rollup.SeqWindowSize = 3600
	set, err := dependencySet(cfg.Nodes, cfg.SharedSequencer.Chains)
	require.NoError(t, err)
	require.EqualValues(t, 43_200, historyConfig(cfg, nil, set, nil).Margin)
}
