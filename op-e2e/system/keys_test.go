package system

import (
	"context"
	"crypto/ecdsa"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// operatorKeys: one of four operators changes its keys, step by step and with the commands of docs/keys.md. Its op-geths and
// what it knows of the past stay. The devnet's joiner has the new keys.
func operatorKeys(s *scenario, joined *recording) {
	const leaving = 2
	t := s.t
	s.load(10)
	before, after := s.Operator(leaving), s.Joiner(0)
	others := []int{0, 1, 3}

	// The snapshot of its own data, into the directory of the new keys.
	require.NoError(t, before.Stop(s.ctx))
	file := filepath.Join(t.TempDir(), "own.tar.gz")
	made, code := s.cli("", "snapshot", "create", "--data-dir", before.SequencerDir(), "--out", file)
	require.Zero(t, code)
	restored, code := s.cli("", "snapshot", "restore", "--in", file, "--data-dir", after.SequencerDir())
	require.Zero(t, code)
	require.Equal(t, made, restored)
	require.NoError(t, os.Rename(filepath.Join(before.Dir(), "engines"), filepath.Join(after.Dir(), "engines")))

	// The others name its node already. It follows, and is taken in.
	require.NoError(t, after.Start(s.ctx))
	s.follows(after)
	keys, err := cometbft.InitKeys(config.ConsensusDir(after.SequencerDir()))
	require.NoError(t, err)
	s.agreeTo(others, "add", "operator-2b", after.Address().Hex(), keys.ConsensusKey.String(), "1")
	s.inSet(after, after.Address(), true)

	// Three of five are not more than two thirds: it has to approve, too, that its old keys go.
	s.agreeTo(append(others, members), "remove", before.Address().Hex())
	s.inSet(after, before.Address(), false)

	s.leads(after, joined)
	leaders := map[common.Address]bool{}
	s.until("turns for all members", func(ctx context.Context) (bool, error) { // on a busy machine, the slow ones lose theirs for a while
		turns, err := s.sequencer().LeaderSchedule(ctx, 8)
		for _, turn := range turns {
			leaders[turn.Leader] = true
		}
		return len(leaders) >= members, err
	})
	require.Len(t, leaders, members)
	require.Contains(t, leaders, after.Address())
	require.NotContains(t, leaders, before.Address())
	_, code = s.cli("", "operators", "propose", "--rpc", s.SharedSequencerURL(), "--key-file", s.keyFile(leaving), "leave", fmt.Sprint(chainB))
	require.Equal(t, commands.ExitFailed, code, "the old key has no say any more")
	s.takesBundles(after, 3)
	for _, i := range others {
		s.has(s.Operator(i))
	}
	s.has(after)
}

func (s *scenario) operatorKey(operator int) *ecdsa.PrivateKey {
	key, err := s.Keys().Operator(operator)
	require.NoError(s.t, err)
	return key
}

// keyFile has an operator's key, as operators propose and approve take it.
func (s *scenario) keyFile(operator int) string { return s.saveKey(s.operatorKey(operator)) }

// saveKey returns a new file with a key.
func (s *scenario) saveKey(key *ecdsa.PrivateKey) string {
	path := filepath.Join(s.t.TempDir(), "key")
	require.NoError(s.t, crypto.SaveECDSA(path, key))
	return path
}

// agreeTo has the first of some operators propose a change and the others approve it, by
// the command line. Without the last one it must not come in force.
func (s *scenario) agreeTo(by []int, change ...string) {
	s.t.Helper()
	id := s.propose(by[0], change...)
	for i, operator := range by[1:] {
		s.until("the change to wait for approval", func(ctx context.Context) (bool, error) {
			p, err := s.pendingChange(ctx, id)
			return p != nil && len(p.Approvals) == i+1, err
		})
		s.awaitSlots(2)
		p, err := s.pendingChange(s.ctx, id)
		require.NoError(s.t, err)
		require.NotNil(s.t, p, "approved by %d of the operators needed", i+1)
		s.approveAmendment(id, operator)
	}
}

// pendingChange is a change that waits, nil if it does not.
func (s *scenario) pendingChange(ctx context.Context, id string) (*rpc.PendingChange, error) {
	set, err := s.sequencer().Operators(ctx)
	if err != nil {
		return nil, err
	}
	for i := range set.Pending {
		if set.Pending[i].ID == common.HexToHash(id) {
			return &set.Pending[i], nil
		}
	}
	return nil, nil
}

// inSet waits until an address is in the set, or not, at the first operator and at another.
func (s *scenario) inSet(o *devnet.Operator, address common.Address, want bool) {
	s.t.Helper()
	for _, at := range []*devnet.Operator{s.Operator(0), o} {
		s.until(fmt.Sprintf("%s to be in the set: %t", address, want), func(ctx context.Context) (bool, error) {
			set, err := at.RPC().Operators(ctx)
			return err == nil && want == slices.ContainsFunc(set.Operators, func(x rpc.OperatorInfo) bool { return x.Address == address }), err
		})
	}
}
