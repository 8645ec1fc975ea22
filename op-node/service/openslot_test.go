package service

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// unsealing is a machine that has one subblock to propose, and no ledger.
type unsealing struct {
	rotation.Machine
	committed chan struct{}
}

func (m unsealing) Next(ctx context.Context) error {
	select {
	case <-m.committed:
		<-ctx.Done()
	default:
	}
	return ctx.Err()
}

func (unsealing) Propose(context.Context, []sequence.ChainID) (*sequence.Subblock, error) {
	return &sequence.Subblock{Slot: 1, Openings: []sequence.Opening{{Chain: 901}}, Results: []sequence.Result{{Chain: 901}}}, nil
}

func (m unsealing) Commit(_ context.Context, sub *sequence.Subblock, _ []byte) error {
	if !sub.Last() {
		close(m.committed)
	}
	return nil
}

// A set does not begin on the data of an operator that has confirmed subblocks alone, and not stored their slot.
func TestSetOnAnOpenSlot(t *testing.T) {
	cfg := &config.SharedSequencer{Rotation: config.Solo, DataDir: t.TempDir(), SoloVersion: 1}
	sh := &records{env: &env{cfg: cfg, log: testflags.Log(t), troubles: trouble.NewBook(clock.SystemClock.Now)}}
	var err error
	sh.ledger, err = ledger.Open(filepath.Join(cfg.DataDir, "ledger"), sh.log)
	require.NoError(t, err)
	defer sh.ledger.Close()
	require.NoError(t, sh.checkNoOpenSlot())

	m := unsealing{committed: make(chan struct{})}
	r, err := sh.makeSolo(m)
	require.NoError(t, err)
	require.NoError(t, r.Start(t.Context()))
	<-m.committed
	require.NoError(t, r.Stop(t.Context()))

	cfg.Rotation = config.CometBFT
	err = (&shared{env: sh.env, records: sh, agreement: &agreement{}}).makeRotation(t.Context(), &rules{}, &Options{})
	require.ErrorContains(t, err, "start once with --shared-sequencer.rotation solo")
}
