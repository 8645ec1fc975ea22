package service

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func TestDepartedChainIsPruned(t *testing.T) {
	for _, last := range []string{"stored", "missed", "taken back"} {
		t.Run("its last block was "+last, func(t *testing.T) {
			ctx, disk := t.Context(), ledger.NewMemory()
			open := func() *ledger.Ledger {
				l, err := ledger.Open("", log.NewLogger(log.DiscardHandler()), ledger.WithMemory(disk))
				require.NoError(t, err)
				return l
			}
			l := open()
			require.NoError(t, l.Append(ctx, emptySlot(l, 1000, 901, 902)))
			before, _, _ := l.Head(902)
			r := emptySlot(l, 1001, 901, 902)
			if last == "missed" {
				delete(r.Payloads, 902)
			}
			require.NoError(t, l.Append(ctx, r))
			if last == "taken back" {
				require.NoError(t, l.Rewind(ctx, 902, before))
			}
			// run returns how many records are left when only the newest block of each chain is needed.
			run := func(slot sequence.Slot, sequenced ...sequence.ChainID) int {
				require.NoError(t, l.Append(ctx, emptySlot(l, slot, sequenced...)))
				require.NoError(t, pruneDeparted(ctx, l, sequenced, slot))
				for _, id := range sequenced {
					head, _, _ := l.Head(id)
					require.NoError(t, l.Prune(ctx, id, head.Number))
				}
				return l.Stats().Records
			}
			require.Equal(t, 3, run(999+departedFor, 901), "its blocks may not be on L1 yet")
			require.NoError(t, l.Prune(ctx, 902, before.Number+1)) // where earlier releases got stuck
			l = open()
			require.Equal(t, 1, run(1002+departedFor+departedStep, 901))

			size := l.Stats().Bytes
			require.NoError(t, pruneDeparted(ctx, l, []sequence.ChainID{901}, 2*departedFor))
			require.Equal(t, size, l.Stats().Bytes, "nothing more is written for it")
			l = open()
			run(2*departedFor, 901, 902)
			run(2*departedFor+1, 901, 902)
			require.Equal(t, 1, run(2*departedFor+2, 901, 902), "it is pruned again after its return")
		})
	}
}

// op-node reports a ledger that is too long, and stops for damage that its start has skipped.
func TestOldLedgerIsWatched(t *testing.T) {
	cfg, engines := realConfig(t)
	dir := filepath.Join(cfg.SharedSequencer.DataDir, "ledger")
	l, err := ledger.Open(dir, log.NewLogger(log.DiscardHandler()), ledger.WithSegmentSize(1))
	require.NoError(t, err)
	require.NoError(t, l.Append(t.Context(), emptySlot(l, 1000, 903)))
	require.NoError(t, l.Append(t.Context(), emptySlot(l, 10*departedFor, 903)))
	_, err = l.CheckNext()
	require.NoError(t, errors.Join(err, l.Close()))
	oldest := filepath.Join(dir, "0000000000000001.log")
	data, err := os.ReadFile(oldest)
	require.NoError(t, err)
	data[len(data)-1] ^= 1
	require.NoError(t, os.WriteFile(oldest, data, 0o600))

	ctx, cancel := context.WithTimeout(t.Context(), pace.Hung())
	defer cancel()
	ctx, requestStop := context.WithCancelCause(ctx)
	s, err := New(log.NewLogger(log.DiscardHandler()), cfg, Options{Engines: engines, RequestStop: requestStop})
	require.NoError(t, err)
	s.l1, err = openL1(cfg, s.log)
	require.NoError(t, err)
	s.sequencer, err = s.newSequencer(ctx)
	require.NoError(t, err)
	defer stop(t, s)
	families, err := s.sequencer.Metrics().Gather()
	require.NoError(t, err)
	used := map[string]float64{}
	for _, f := range families {
		if f.GetName() != "op_shared_sequencer_store_retention_used_ratio" {
			continue
		}
		for _, m := range f.GetMetric() {
			used[m.GetLabel()[0].GetValue()] = m.GetGauge().GetValue()
		}
	}
	require.Greater(t, used["ledger"], 2.0)
	require.Contains(t, used, "messages")

	require.NoError(t, s.sequencer.Start(t.Context()))
	<-ctx.Done()
	require.ErrorIs(t, context.Cause(ctx), ledger.ErrCorrupt)
	require.ErrorContains(t, context.Cause(ctx), "Move "+dir+" away")
}

// emptySlot is the next slot of a ledger, with an empty block on each chain.
func emptySlot(l *ledger.Ledger, slot sequence.Slot, ids ...sequence.ChainID) *ledger.Record {
	_, last, _ := l.Last()
	sub := &sequence.Subblock{Slot: slot, Parent: last}
	r := &ledger.Record{Subblocks: []*sequence.Subblock{sub}, Payloads: map[sequence.ChainID]*eth.ExecutionPayloadEnvelope{}}
	for _, id := range ids {
		head, _, ok := l.Head(id)
		if !ok {
			head = eth.BlockID{Hash: common.Hash{byte(id)}, Number: 10}
		}
		p := &eth.ExecutionPayload{
			ParentHash: head.Hash, BlockNumber: eth.Uint64Quantity(head.Number + 1), Timestamp: eth.Uint64Quantity(slot), GasLimit: 60_000_000,
			BlobGasUsed: new(eth.Uint64Quantity), ExcessBlobGas: new(eth.Uint64Quantity), Withdrawals: &types.Withdrawals{},
			WithdrawalsRoot: &common.Hash{0x1d}, Transactions: []eth.Data{},
		}
		r.Payloads[id] = &eth.ExecutionPayloadEnvelope{ParentBeaconBlockRoot: &common.Hash{0xbe}, ExecutionPayload: p}
		p.BlockHash, _ = r.Payloads[id].CheckBlockHash()
		sub.Openings = append(sub.Openings, sequence.Opening{Chain: id, ParentHash: head.Hash, ParentNumber: head.Number, GasLimit: 60_000_000})
		sub.Results = append(sub.Results, sequence.Result{Chain: id})
		sub.Seals = append(sub.Seals, sequence.Seal{Chain: id, BlockHash: p.BlockHash, Number: head.Number + 1})
	}
	return r
}
