package switches

import (
	"context"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ethereum-optimism/optimism/op-node/rollup/driver"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
)

// answering is a driver that gives one answer to everything.
type answering struct{ error }

func (d answering) StartSequencer(context.Context, common.Hash) error { return d.error }
func (d answering) SetRecoverMode(context.Context, bool) error        { return d.error }
func (d answering) StopSequencer(context.Context) (common.Hash, error) {
	return common.Hash{}, d.error
}

func administration(t require.TestingT, dir string, chain uint64) *Administration {
	store, err := Open(dir)
	require.NoError(t, err)
	return &Administration{Store: store, Chain: chain, Log: log.NewLogger(log.DiscardHandler())}
}

// The process restarts after each call.
func TestNextDriverHasTheLastSwitches(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	rapid.Check(t, func(t *rapid.T) {
		require.NoError(t, os.RemoveAll(filepath.Join(dir, File)))
		var want [2]driver.Config
		for range 6 {
			chain := rapid.Uint64Range(0, 1).Draw(t, "chain")
			call := func(answer error) *adminAPI { return &adminAPI{administration(t, dir, chain), answering{answer}} }
			switch rapid.IntRange(0, 3).Draw(t, "call") {
			case 0:
				answer := rapid.SampledFrom([]error{nil, context.DeadlineExceeded, sequencing.ErrSequencerAlreadyStopped}).Draw(t, "answer")
				_, err := call(answer).StopSequencer(ctx)
				require.ErrorIs(t, err, answer)
				want[chain].SequencerStopped = true
			case 1:
				require.NoError(t, call(nil).StartSequencer(ctx, common.Hash{}))
				want[chain].SequencerStopped = false
			case 2:
				want[chain].RecoverMode = rapid.Bool().Draw(t, "recover")
				require.NoError(t, call(nil).SetRecoverMode(ctx, want[chain].RecoverMode))
			case 3:
				require.Error(t, call(errors.New("block hash does not match")).StartSequencer(ctx, common.Hash{}))
				_, err := call(sequencing.ErrSequencerNotEnabled).StopSequencer(ctx)
				require.Error(t, err)
			}
			for id := range uint64(2) {
				next := administration(t, dir, id)
				require.Equal(t, want[id], next.Settings(driver.Config{}))
				require.True(t, next.Settings(driver.Config{SequencerStopped: true}).SequencerStopped, "the flag")
			}
		}
	})
}

func TestFirstFormat(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, File), []byte(`{"format":1,"failsafe":true,"chains":{"901":{"stopped":true,"recover":true,"minTip":"0x10"}}}`), 0o600))
	a := administration(t, dir, 901)
	require.Equal(t, driver.Config{SequencerStopped: true, RecoverMode: true}, a.Settings(driver.Config{}))
	require.True(t, a.Store.Failsafe())
	require.Equal(t, big.NewInt(16), a.Store.MinTip(901))
	require.Nil(t, a.Store.MinTip(902))
}

func TestUnknownSwitchesAreNotOff(t *testing.T) {
	dir := t.TempDir()
	for _, text := range []string{"", "null", "{}", `{"format":2}`, `{"format":1,"failsafe":tr`, "\x00\x00"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, File), []byte(text), 0o600))
		_, err := Open(dir)
		require.ErrorContains(t, err, "switches.json cannot be read", text)
	}
}

func TestSwitchHoldsOnAFailingDisk(t *testing.T) {
	a := administration(t, filepath.Join(t.TempDir(), "missing"), 901)
	_, err := (&adminAPI{a, answering{}}).StopSequencer(t.Context())
	require.ErrorContains(t, err, "a restart of op-node may undo it")
	require.True(t, a.Settings(driver.Config{}).SequencerStopped, "after a rewind")
}
