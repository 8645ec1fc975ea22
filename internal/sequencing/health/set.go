package health

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

func (j *judge) agreement() {
	a := j.Status.Agreement
	if a == nil || j.Set == nil {
		return
	}
	if a.Removed {
		j.problem("", "this operator was removed from the set: its node stays in sync, but neither votes nor leads")
	}
	if !a.Running {
		j.problem("", "consensus is not running at this operator")
	}
	q := j.Set.Quorum
	if loss := Loss(q); loss != "" {
		j.problem("quorum", "%s", loss)
	} else if a.Syncing {
		j.problem("", "this operator is syncing from its peers, and does not vote yet")
	}
	if q == nil {
		j.problem("", "this op-node does not tell who votes: upgrade it")
		return
	}
	missing := map[common.Address]bool{}
	for _, m := range q.Missing {
		missing[m.Address] = true
		if m.Address == a.Operator && a.Syncing {
			continue // that this operator does not vote is a problem already
		}
		j.problem(m.Address, "%s", Absence(m))
	}
	for _, op := range j.Set.Operators {
		if op.Shortened && !missing[op.Address] && !j.hasOutdatedVoter() {
			j.problem(op.Address, "operator %s missed its last turns: they are shortened until it has voted for a while", op.Name)
		}
	}
	quiet := q.AgreedAt != nil && j.limits.Lag > 0 && j.Now.Sub(time.Unix(int64(*q.AgreedAt), 0)) > j.limits.Lag
	if quiet && !q.Lost && !a.Syncing {
		j.problem("", "consensus has stalled since %s, although enough operators vote: %d rounds have failed. Their logs say why (\"Turn is passed on\", \"Proposal is rejected\")",
			At(uint64(*q.AgreedAt)), q.Round)
	}
}

// protocol finds settings that make operators refuse each other's subblocks. Releases that differ are no problem:
// they do during every upgrade.
func (j *judge) protocol() {
	if j.Protocol == nil {
		return
	}
	j.releases()
	for _, op := range j.Protocol.Operators {
		for _, d := range op.Differences {
			j.problem(op.Name+d.Setting, "operator %s has %s=%s, expected %s: all operators need the same, or they refuse each other's subblocks", op.Name, d.Setting, d.Value, d.Expected)
		}
	}
}

// releases finds programs that are too old for the version in force. This node's op-geths also have to serve a proposed
// version, because the set does not wait for a follower's.
func (j *judge) releases() {
	p := j.Protocol
	wanted := uint64(p.Version)
	for _, a := range p.Amendments {
		if proposed, err := strconv.ParseUint(a.Parameters["version"], 10, 64); err == nil {
			wanted = max(wanted, proposed)
		}
	}
	for _, e := range p.Engines {
		if e.TooOldFor(wanted) {
			j.problem(e.ChainID.String(), "this node's client of chain %d is %s, which is too old for protocol version %d: upgrade it", e.ChainID, e.Program, wanted)
		}
	}
	for _, op := range p.Operators {
		if op.Newest < p.Version {
			j.problem(op.Name, "operator %s runs %s, and the set is at version %d: it rejects valid proposals until it upgrades", op.Name, Release(op.Program, uint64(op.Newest)), p.Version)
		}
	}
}

// hasOutdatedVoter says that an operator is too old for the version in force. Leaders then miss turns through no fault of theirs.
func (j *judge) hasOutdatedVoter() bool {
	p := j.Protocol
	return p != nil && slices.ContainsFunc(p.Operators, func(op client.OperatorProgram) bool { return op.Newest < p.Version })
}

// Release describes an operator's program, with the highest protocol version that it speaks.
func Release(program string, newest uint64) string {
	if program == "" {
		program = "an unnamed release"
	}
	return fmt.Sprintf("%s (up to version %d)", program, newest)
}
