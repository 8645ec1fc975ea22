package system

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// TestMixedVersions has operators of the release and of this one in one set: they
// agree on the same blocks, and one after the other is upgraded while slots go on. One goes back in between. It runs
// programs that `make test-mixed` builds.
func TestMixedVersions(t *testing.T) {
	previous, current := os.Getenv("DEVNET_PREVIOUS"), filepath.Join(root(), "bin", "devnet")
	if previous == "" {
		t.Skip("DEVNET_PREVIOUS names no program of the release: make test-mixed")
	}
	old := []bool{false, false, true, true}
	s := start(t, func(c *devnet.Config) {
		c.Operators, c.Separate, c.Command = len(old), true, []string{current, "operator"}
		// With these, the two versions of CometBFT compute different block times.
		c.Powers = []uint64{1, 1, 1, 1}
		c.Encrypted = true // they start when all operators know them
		c.OperatorCommand = func(i int) []string {
			if old[i] {
				return []string{previous, "operator"}
			}
			return nil
		}
	})
	load, err := s.StartLoad(10)
	require.NoError(t, err)
	defer load.Stop()
	agree(s.in(t))
	exchange := func(i int) {
		first := s.head(chainA)
		require.NoError(t, s.Operator(i).Stop(s.ctx))
		if old[i] = !old[i]; old[i] { // as docs/operations.md says: the older version may not read this file
			require.NoError(t, os.Remove(filepath.Join(s.Operator(i).SequencerDir(), "bundles")))
		}
		require.NoError(t, s.Operator(i).Start(s.ctx))
		s.sameChains()
		s.until("the operator to lead with its other version", func(ctx context.Context) (bool, error) { return s.led(ctx, i) })
		require.NoError(t, s.AwaitOnTime(s.ctx))
		s.lockstep(first, s.head(chainA)-1)
	}
	for range 3 { // up, back before the set uses what is new, and up again
		exchange(2)
	}
	// The three upgraded operators are a quorum. The last one has to accept what each of them proposes.
	require.NoError(t, s.AwaitSlots(s.ctx, 4))
	s.has(s.Operator(3))
	exchange(3)
	b, _ := s.bridge(s.user(7), chainA, chainB)
	s.executes(b)
	b, _ = s.bridge(s.user(8), chainA, chainB)
	s.executes(b.Encrypted(s.user(8)))
}

// led says whether the operator led the subblock that was agreed on last.
func (s *scenario) led(ctx context.Context, operator int) (bool, error) {
	client, err := s.Sequencer(ctx)
	if err != nil {
		return false, err
	}
	st, err := client.Status(ctx)
	if err != nil || st.Agreement == nil {
		return false, err
	}
	return st.Agreement.LastLeader == s.Operator(operator).Address(), nil
}
