package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// SyncObstacles explains what keeps this operator from leading synchronous calls among chains that have opted in.
func (s *SharedSequencer) SyncObstacles(optedIn []uint64) (out []string) {
	if len(optedIn) == 0 || s.Agreement.Follower || s.Agreement.Lists(cometbft.PrivatePrefix) { // followers and sentries never lead
		return nil
	}
	for _, id := range optedIn {
		if !slices.Contains(s.Chains, sequence.ChainID(id)) {
			out = append(out, fmt.Sprintf("chain %d is not sequenced here: expected it in --%s", id, flags.Chains.Name))
		}
	}
	if len(optedIn) == 1 {
		out = append(out, fmt.Sprintf("only chain %d has opted in: a synchronous call needs two", optedIn[0]))
	}
	if s.LaterMessagesOnly {
		out = append(out, fmt.Sprintf("synchronous calls execute messages in the slot that sends them, and --%s is false", flags.SameSlotMessages.Name))
	}
	if s.Relayer() == nil {
		out = append(out, fmt.Sprintf("the relayer signs the transactions of synchronous calls: expected its key in --%s", flags.RelayerKeyFile.Name))
	}
	return out
}

// checkSyncChains checks the flag of an operator that is alone. One in a set has to start with whatever the set has agreed on.
func (s *SharedSequencer) checkSyncChains() error {
	if s.Rotation != Solo || len(s.SyncChains) == 0 {
		return nil
	}
	p := s.Params(protocol.V2)
	if _, err := protocol.ParseChainList(p.SyncChains); err != nil {
		return fmt.Errorf("%s: %w", flags.SyncChains.Name, err)
	}
	obstacles := s.SyncObstacles(p.Synchronous())
	if s.SoloVersion == protocol.V1 {
		obstacles = append(obstacles, fmt.Sprintf("synchronous calls need protocol version %d, and --%s is %d", protocol.V2, flags.SoloVersion.Name, s.SoloVersion))
	}
	if len(obstacles) > 0 {
		return fmt.Errorf("%s: %s", flags.SyncChains.Name, strings.Join(obstacles, "; "))
	}
	return nil
}

// syncOverridden explains why the flag of an operator in a set has no effect, if it differs from the parameter.
func (s *SharedSequencer) syncOverridden(inForce protocol.Settings) []string {
	own := protocol.ChainList(s.SyncChains)
	agreed, _ := inForce.Get(protocol.SyncChains)
	switch {
	case own == "" || own == agreed:
		return nil
	case len(inForce) == 0:
		return []string{fmt.Sprintf("--%s has no effect at protocol version 1: remove it, or run op-shared-sequencer operators propose params version=%d %s=%s",
			flags.SyncChains.Name, protocol.Highest(), protocol.SyncChains, own)}
	case agreed == "":
		agreed = "no chains"
	}
	return []string{overridden(protocol.Setting{Name: protocol.SyncChains, Value: own}, agreed)}
}
