package system

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/audit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// TestMixedVersions upgrades four operators of the release one by one, under load and with a registry. One goes back in between. Then they
// activate the newest protocol version, if the release lacks it, and change a parameter. It runs programs that `make test-mixed` builds.
//
// Stage: all
func TestMixedVersions(t *testing.T) {
	previous, current := os.Getenv("DEVNET_PREVIOUS"), filepath.Join(systemtest.Root(t), "bin", "devnet")
	if previous == "" {
		t.Skip("DEVNET_PREVIOUS names no program of the release: make test-mixed")
	}
	spoken := newestVersionOf(t, previous)
	old := []bool{true, true, true, true}
	s := start(t, func(c *devnet.Config) {
		c.Operators, c.Separate, c.Protocol = len(old), true, spoken
		// With these, the two versions of CometBFT compute different block times.
		c.Powers = []uint64{1, 1, 1, 1}
		c.Encrypted, c.L1Finality, c.NoProposer = true, 2, false
		c.OperatorCommand = func(i int) []string {
			if old[i] {
				return []string{previous, "operator"}
			}
			return []string{current, "operator"}
		}
	})
	s.load(10)
	first := s.head(chainA)
	status, _ := s.cli("", "status", "--rpc", s.SharedSequencerURL(), "--node-rpc", s.NodeURL())
	require.Contains(t, status, "operator-3", "today's command reads an operator of the release")
	if spoken >= protocol.V2 {
		s.adoptsFirstRegistry().joins(s.Operator(1))
	}
	exchange := func(i int) {
		s.whileBundlesRun(s.Operator((i+1)%len(old)), func() {
			require.NoError(t, s.Operator(i).Stop(s.ctx))
			old[i] = !old[i]
			require.NoError(t, s.Operator(i).Start(s.ctx))
			s.sameChains()
			s.until("the operator to lead with its other version", func(ctx context.Context) (bool, error) { return s.led(ctx, i) })
			s.catchUp()
		})
	}
	for _, i := range []int{0, 1, 1, 1} {
		exchange(i)
	}
	s.keepsTime()
	for _, o := range s.Operators()[1:3] { // one of each version, so that the quorum for chain B needs all others
		_, err := o.Rollup(chainB).StopSequencer(s.ctx)
		require.NoError(t, err)
		s.keepsTime()
		s.until("the chain to be resumed at its head", func(ctx context.Context) (bool, error) {
			err := o.Rollup(chainB).StartSequencer(ctx, s.headsAt(o).UnsafeL2.Hash)
			return err == nil, err
		})
		s.sameChains()
	}
	exchange(2)

	// The three upgraded operators are a quorum. The last one has to accept what each of them proposes.
	newer := spoken < protocol.Highest()
	if newer {
		raise := s.proposeParams(fmt.Sprint("version=", protocol.Highest()))
		for i := 1; i < len(old); i++ {
			s.approveAmendment(raise, i)
		}
	}
	s.awaitSlots(4)
	s.has(s.Operator(3))
	status, _ = s.cli("", "status", "--rpc", s.SharedSequencerURL(), "--node-rpc", s.NodeURL())
	require.Contains(t, status, fmt.Sprint("protocol version ", spoken))
	if newer { // they wait for it
		require.Contains(t, status, fmt.Sprintf("(up to version %d): operator-3\n", spoken))
		require.Contains(t, status, "not upgraded, or not connected: operator-3\n")
	}
	exchange(3)
	s.awaitParams("version", fmt.Sprint(protocol.Highest()))

	s.whileBundlesRun(s.Operator(0), func() {
		more := s.proposeParams("subblocks-per-slot=3")
		s.approveAmendment(more, 1)
		s.approveAmendment(more, 2)
		s.awaitParams("subblocks-per-slot", "3")
	})
	s.whileBundlesRun(s.Operator(3), func() {})
	s.until("the bond to have its seat", func(ctx context.Context) (bool, error) {
		if spoken < protocol.V2 {
			return true, nil
		}
		r, err := s.sequencer().Registry(ctx)
		return err == nil && len(r.Seats) == 1, err
	})
	var since audit.Report
	from := s.block(chainA, s.head(chainA)).Time
	s.until("slots of three subblocks", func(context.Context) (bool, error) {
		s.cliJSON(&since, "", "audit", "--data-dir", s.Operator(0).SequencerDir(), "--from", fmt.Sprint(from))
		return since.Subblocks > 2*since.Slots, nil
	})
	s.sameChains()
	s.lockstep(first)
	s.awaitCrossSafe(from)
	for i, o := range s.Operators() {
		var r audit.Report
		require.Equal(t, commands.ExitOK, s.cliJSON(&r, "", "audit", "--data-dir", o.SequencerDir(), "--operators", o.OperatorsFile()), "operator %d: %+v", i, r.Violations)
		require.Empty(t, r.Unproven, "operator %d", i)
		require.Greater(t, r.Slots, s.head(chainA)/2, "operator %d", i)
		require.NotEmpty(t, r.Encrypted.Bundles)
	}
}

// keepsTime waits until each operator has had some turns, and the heads have then reached the clock.
func (s *scenario) keepsTime() {
	s.t.Helper()
	s.awaitSlots(10)
	s.until("the heads to be on time", func(context.Context) (bool, error) {
		heads := s.heads()
		return int64(min(heads[chainA].Time, heads[chainB].Time)) >= time.Now().Unix(), nil
	})
}

// newestVersionOf returns the highest protocol version of a release, by the sources that its bin/devnet was built from.
func newestVersionOf(t *testing.T, program string) uint64 {
	source, err := os.ReadFile(filepath.Join(filepath.Dir(program), "..", "op-shared-sequencer", "protocol", "params.go"))
	if errors.Is(err, os.ErrNotExist) {
		return protocol.V1
	}
	require.NoError(t, err)
	declared := regexp.MustCompile(`\bV\d+ uint64 = (\d+)`).FindAllSubmatch(source, -1)
	version, err := strconv.ParseUint(string(declared[len(declared)-1][1]), 10, 64)
	require.NoError(t, err)
	return version
}

// whileBundlesRun sends an operator a plain and an encrypted bundle just before a change. Both have to be executed.
func (s *scenario) whileBundlesRun(at *devnet.Operator, change func()) {
	s.t.Helper()
	b, _ := s.bridge(s.user(7), chainA, chainB)
	encrypted, err := devnet.SendEncrypted(s.ctx, at.RPC(), s.args(b), s.user(7))
	require.NoError(s.t, err)
	b, _ = s.bridge(s.user(8), chainA, chainB)
	plain := s.sendTo(at, s.args(b))
	change()
	s.whole(s.awaitAt(at, encrypted.BundleHash))
	s.whole(s.awaitAt(at, plain))
}

// proposeParams has the first operator propose an amendment, and returns its ID.
func (s *scenario) proposeParams(assignments ...string) string {
	s.t.Helper()
	return s.propose(0, append([]string{"params"}, assignments...)...)
}

func (s *scenario) propose(operator int, args ...string) string {
	s.t.Helper()
	out, code := s.cli("", slices.Concat([]string{"operators", "propose", "--rpc", s.SharedSequencerURL(), "--key-file", s.keyFile(operator)}, args)...)
	require.Zero(s.t, code)
	id, _, _ := strings.Cut(out, "\n")
	return id
}

func (s *scenario) approveAmendment(id string, operator int) {
	s.t.Helper()
	_, code := s.cli("", "operators", "approve", "--rpc", s.SharedSequencerURL(), "--key-file", s.keyFile(operator), id)
	require.Zero(s.t, code)
}

// awaitParams waits until all operators follow a parameter.
func (s *scenario) awaitParams(name, value string) {
	s.t.Helper()
	for _, o := range s.Operators() {
		operator := o.RPC()
		s.until(name+" to be "+value, func(ctx context.Context) (bool, error) {
			p, err := operator.Protocol(ctx)
			return err == nil && p.Parameters[name] == value, err
		})
	}
}

// led says whether the operator led the subblock that was agreed on last.
func (s *scenario) led(ctx context.Context, operator int) (bool, error) {
	st, err := s.Operator(0).Status(ctx)
	if err != nil || st.Agreement == nil {
		return false, err
	}
	return st.Agreement.LastLeader == s.Operator(operator).Address(), nil
}
