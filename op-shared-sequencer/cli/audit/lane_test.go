package audit

import (
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
)

// laneRecords are slots without blocks. The last one runs an encrypted bundle of the one operator.
func laneRecords(t *testing.T) (records []*ledger.Record, operator common.Address) {
	key, quiet := crypto.ToECDSAUnsafe(crypto.Keccak256(nil)), log.NewLogger(log.DiscardHandler())
	operator = crypto.PubkeyToAddress(key.PublicKey)
	l := lane.New(lane.Config{Key: key, Enabled: true, Chains: []sequence.ChainID{901}, Bundles: bundlepool.New(bundlepool.Config{}, quiet), Log: quiet})
	l.SetOperators([]keygen.Member{{Address: operator, Power: 1}})
	b := &sequence.Bundle{Items: []sequence.BundleItem{{Chain: 901, Transaction: enginefake.Tx(key, 901, 0)}}, Expiry: 100}
	var parent common.Hash
	for slot := range sequence.Slot(13) {
		if slot == 10 {
			_, err := l.Add(lanetest.Seal(l.State(), b, key))
			require.NoError(t, err)
		}
		sub := &sequence.Subblock{Slot: slot, Parent: parent, Results: []sequence.Result{{Chain: 901}}, Seals: make([]sequence.Seal, 1)}
		work, err := l.Plan(sub)
		require.NoError(t, err)
		if len(work.Due) > 0 {
			sub.Lane.Verdicts = []sequence.Verdict{{Kind: sequence.Ran}}
			sub.Steps = []sequence.Step{{Chain: 901, Bundle: b.Hash(), Expiry: b.Expiry, Transactions: [][]byte{b.Items[0].Transaction}}}
		}
		l.Complete(sub)
		parent = sub.Hash()
		require.NoError(t, l.Commit(sub, parent, nil))
		records = append(records, &ledger.Record{Subblocks: []*sequence.Subblock{sub}, Lane: l.State().Encode()})
	}
	return records, operator
}

func TestEncryptedBundles(t *testing.T) {
	records, operator := laneRecords(t)
	from := func(first int) *Report {
		report, err := Run(t.Context(), func(yield func(*ledger.Record, error) bool) {
			for _, r := range records[first:] {
				yield(r, nil)
			}
		}, Config{})
		require.NoError(t, err)
		return report
	}
	last := records[12].Subblocks[0]
	want := []*Envelope{{
		Bundle: last.Steps[0].Bundle, Sender: operator, Epoch: 1, Listed: Position{Slot: 10}, Opened: Position{Slot: 12},
		SharedBy: []common.Address{operator}, Result: lane.Ran,
	}}
	require.True(t, from(0).OK)
	require.Equal(t, Encrypted{Count: 1, Bundles: want}, from(0).Encrypted)
	require.Equal(t, Encrypted{Count: 1, Bundles: want, Unchecked: 1}, from(11).Encrypted)

	last.Lane.Opened[0].Shares[0][threshold.ShareSize-1]++
	require.Empty(t, from(0).Encrypted.Bundles[0].SharedBy, "only a proof says who has shared")
	records[12].Lane = records[11].Lane
	require.Contains(t, from(0).Violations[0].Text, "other keys or waiting envelopes")
	last.Steps = slices.Insert(last.Steps, 0, sequence.Step{Chain: 901})
	require.Equal(t, KindEncrypted, from(0).Violations[0].Kind)
	require.Contains(t, from(0).Violations[0].Text, "something else is in the place")
}
