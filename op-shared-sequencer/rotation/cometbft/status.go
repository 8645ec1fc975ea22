package cometbft

import (
	"github.com/cometbft/cometbft/node"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Status of the rotation, for people and monitoring.
type Status struct {
	NodeID   string         `json:"nodeID"`
	Operator common.Address `json:"operator"` // zero for a follower
	Power    uint64         `json:"power"`    // of this operator, in the set now
	Height   uint64         `json:"height"`   // newest height that was agreed on
	Durable  uint64         `json:"durable"`  // the height that the newest slot in the ledger ends with
	// Leader of the height before the newest, which was agreed on in Round: 0 is the first leader's.
	// Zero until this process has seen two heights.
	Leader    common.Address   `json:"leader"`
	Round     uint64           `json:"round"`
	Heights   uint64           `json:"heights"` // counted in the tallies
	Running   bool             `json:"running"`
	Syncing   bool             `json:"syncing"` // it fetches what was agreed on, and does not vote
	Peers     []PeerStatus     `json:"peers"`
	Operators []OperatorStatus `json:"operators"` // ascending by address
	// PendingChanges of the set wait for approval.
	PendingChanges int `json:"pendingChanges"`
	// Removed says that this node's operator was in the set and is not any more.
	Removed bool   `json:"removed"`
	Quorum  Quorum `json:"quorum"`
	// Configured is how many peers the node has been given.
	Configured int `json:"configured"`
	// Followers are connected, of ConfiguredFollowers. Peers and Configured have none of them.
	Followers           int `json:"followers"`
	ConfiguredFollowers int `json:"configuredFollowers"`
}

// PeerStatus is a connected node.
type PeerStatus struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

// OperatorStatus says how an operator takes part.
type OperatorStatus struct {
	operators.Operator
	Missed    uint64 `json:"missed"`    // turns in a row
	Shortened bool   `json:"shortened"` // its turns are shortened until it has voted for a while
	Connected bool   `json:"connected"` // one of its nodes is connected, or is this one
	Tally     Tally  `json:"tally"`
}

// CheckSigner says at once what is wrong with the remote signer of the consensus key, if it has one.
func (r *Rotation) CheckSigner() error { return r.app.keys.CheckVoter() }

// Status returns the status of the rotation.
func (r *Rotation) Status() Status {
	s, phase := r.app.current(), r.phase()
	st := Status{
		NodeID: string(r.app.keys.Node.ID()), Height: s.Height, Durable: r.app.durable.Load(), Syncing: phase != voting, PendingChanges: len(s.Set.Pending()),
		Quorum: r.quorum(s, phase), Configured: r.app.peers.Expected(),
	}
	if r.cfg.Operator != nil {
		st.Operator = r.app.keys.Operator
		o, member := s.Set.Operator(st.Operator)
		st.Power, st.Removed = o.Power, !member && r.app.member.Load()
	}
	heights, leader, round := r.app.tallies.counted()
	st.Heights, st.Round = heights, uint64(round)
	if heights > 0 {
		st.Leader = s.Operator(leader)
	}
	for _, o := range s.Set.Operators() {
		v := agreed.VoterOf(o.ConsensusKey)
		t := s.Turns[v]
		connected := o.Address == st.Operator || r.app.presence.Reachable(o.Address)
		st.Operators = append(st.Operators, OperatorStatus{o, t.Missed, t.Short, connected, r.app.tallies.get(v)})
	}
	if n := r.node.Load(); n != nil && r.app.turnCtx.Err() == nil {
		st.Running = true
		st.Peers, st.Followers = r.connected(n)
	}
	st.ConfiguredFollowers = r.app.peers.Followers()
	return st
}

// connected keeps followers apart: they would hide that a configured peer is missing.
func (r *Rotation) connected(n *node.Node) (peers []PeerStatus, followers int) {
	for _, p := range n.Switch().Peers().Copy() {
		if r.app.peers.IsFollower(p.ID()) {
			followers++
		} else {
			peers = append(peers, PeerStatus{string(p.ID()), p.SocketAddr().String()})
		}
	}
	return peers, followers
}

// StoredHeights returns how many heights have their blocks on the disk, and how many are kept even if they are safe.
func (r *Rotation) StoredHeights() (stored, least uint64) {
	if n := r.node.Load(); n != nil {
		stored = uint64(n.BlockStore().Size())
	}
	return stored, r.cfg.KeepHeights
}
