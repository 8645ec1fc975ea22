package cometbft

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/p2p"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/mempool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Errors of Config.OnBundle for bundles that it does not take. All other errors count as a fault of
// the peer.
var (
	// ErrKnown says that the bundle is there already.
	ErrKnown = gossip.ErrKnown
	// ErrNotNow says that the bundle is well formed and cannot be taken now. The peer is not at fault.
	ErrNotNow = gossip.ErrNotNow
	// ErrGarbage says that no honest node passes this on. The peer is disconnected at once.
	ErrGarbage = gossip.ErrGarbage
)

// FollowerPrefix marks a chain owner's follower in a list of peers: follower:<node ID>. One entry both admits the node
// and restricts it, so neither can be forgotten. It has no address, because the follower dials.
const FollowerPrefix = gossip.FollowerPrefix

// An operator lists its sentries as sentry:<node ID>@<host>:<port>, and they list it as private:<node ID>.
const (
	SentryPrefix  = gossip.SentryPrefix
	PrivatePrefix = gossip.PrivatePrefix
)

// CutRole splits an entry of a list of peers into its prefix, if it has one, and the rest.
func CutRole(entry string) (role, rest string) { return gossip.CutRole(entry) }

// rows returns the table of all kinds, in the order in which a peer that connects gets them.
func (a *app) rows() []gossip.Row {
	cfg, self := a.cfg, a.self()
	return slices.Concat([]gossip.Row{
		gossip.AnnouncementRow(a.announcement),
		a.presence.Row(a.keys.Greeting, func() *operators.Set { return a.current().Set }, a.witness.Greeted),
		gossip.DirectRow(a.direct),
		a.presence.HeartbeatRow(self, a.peers),
	}, a.gossip.ThrottleRows(a.peers, cfg.OnThrottle), a.presence.QuotesRows(self, cfg.Quoter), a.presence.ClientsRows(self, a.peers, cfg.Mempools), a.governance.Rows(), []gossip.Row{
		a.certificates.Row(cfg.Gossip.Bytes),
		a.witness.Row(),
		a.forecasts.Row(),
		{Kind: gossip.Shares, Inline: true, Flooded: true, Handle: gossip.Content(a.takeShares), Welcome: a.shares},
		waitingRow(gossip.Envelope, cfg.OnEnvelope, cfg.Lane.Waiting),
		waitingRow(gossip.Bundle, cfg.OnBundle, cfg.Bundles),
	}, gossip.MeasureRows(cfg.OnMeasure, cfg.Measures), []gossip.Row{
		waitingRow(gossip.Submission, cfg.OnSubmission, cfg.Submissions),
		waitingRow(gossip.Cancel, cfg.OnCancel, nil),
	})
}

func (a *app) self() gossip.Self {
	return gossip.Self{
		Node: a.keys.Node, Operator: a.keys.Operator, Greeting: a.keys.Greeting, Announcement: a.announcement,
		State: func() (*operators.Set, uint64) { s := a.current(); return s.Set, s.Height },
	}
}

func (a *app) sendForecast(f forecast.Fragment) {
	if data := a.forecasts.Sign(f); data != nil {
		_ = a.gossip.Broadcast(gossip.Forecast, data) // without it, voters run the subblock when it is proposed
	}
}

// waitingRow is that of a kind that waits to be ordered.
func waitingRow(kind gossip.Kind, take func([]byte) error, welcome func() [][]byte) gossip.Row {
	if take == nil {
		take = func([]byte) error { return fmt.Errorf("%w: bundles are not taken here", ErrNotNow) }
	}
	return gossip.Row{Kind: kind, Flooded: true, Handle: gossip.Content(take), Welcome: welcome}
}

// sharer is a Lane that gossips its shares. Those of any other come with the next votes.
type sharer interface {
	Shares() []byte
	TakeShares(data []byte) error
}

var _ sharer = (*lane.Lane)(nil)

func (a *app) shares() [][]byte {
	if l, ok := a.cfg.Lane.(sharer); ok {
		if data := l.Shares(); data != nil {
			return [][]byte{data}
		}
	}
	return nil
}

// sendShares is called once a height is committed.
func (a *app) sendShares() {
	if a.phase() == syncing {
		return
	}
	for _, data := range a.shares() {
		if err := a.gossip.Broadcast(gossip.Shares, data); err != nil {
			a.cfg.Log.Warn("Shares of encrypted bundles wait for this operator's next vote", "err", err)
		}
	}
}

func (a *app) takeShares(data []byte) error {
	l, ok := a.cfg.Lane.(sharer)
	if !ok {
		return ErrNotNow
	}
	switch err := l.TakeShares(data); {
	case err == nil:
		return nil
	case errors.Is(err, lane.ErrKnown):
		return ErrKnown
	case errors.Is(err, lane.ErrStale):
		return ErrNotNow
	default:
		return fmt.Errorf("%w: %w", ErrGarbage, err)
	}
}

// direct says whether this is an operator's node, and connected to every operator whose turn it waits for.
func (a *app) direct() bool {
	return a.cfg.Operator != nil && !slices.ContainsFunc(a.current().Set.Operators(), func(o operators.Operator) bool {
		v := agreed.VoterOf(o.ConsensusKey)
		return v != a.keys.Self && !a.presence.Connected(o.Address) && !a.part.Skips(v)
	})
}

// Broadcast sends a bundle to the other operators. They pass it on if it is valid.
func (r *Rotation) Broadcast(bundle []byte) error {
	return r.app.gossip.Broadcast(gossip.Bundle, bundle)
}

// BroadcastSubmission is Broadcast from protocol version 2 on.
func (r *Rotation) BroadcastSubmission(submission []byte) error {
	return r.app.gossip.Broadcast(gossip.Submission, submission)
}

// BroadcastMeasure sends what a wallet's transaction needs, ahead of its submission. That is its measure, or the sketch of its calls.
func (r *Rotation) BroadcastMeasure(measure []byte) error {
	return r.app.gossip.Broadcast(gossip.KindOfMeasure(measure), measure)
}

// BroadcastCancel sends a cancellation of a bundle to the other operators.
func (r *Rotation) BroadcastCancel(cancel []byte) error {
	return r.app.gossip.Broadcast(gossip.Cancel, cancel)
}

// BroadcastEnvelope sends an encrypted bundle to the other operators. The lane must have started.
func (r *Rotation) BroadcastEnvelope(envelope []byte) error {
	return r.app.gossip.Broadcast(gossip.Envelope, envelope)
}

// SendThrottle sends a follower's throttle to its peers, of which only sentries pass it on.
func (r *Rotation) SendThrottle(data []byte) { _ = r.app.gossip.Broadcast(gossip.Throttle, data) } // it fails only for long messages

// SubmitChange sends an operator's approval of a change to all operators. They agree on it in one of
// the next subblocks; Operators then shows it. Protocol shows approvals of amendments. Errors: those of operators.Set, and ErrKnown.
func (r *Rotation) SubmitChange(c *operators.SignedChange) error { return r.app.governance.Submit(c) }

// AddPeer connects to a node, given as nodeID@host:port, and lets it connect. This is lost when the
// process ends, so the configuration should name the node, too.
func (r *Rotation) AddPeer(peer string) error { return r.app.peers.Add(peer) }

// SetPeers replaces Config.Peers while the node runs. Nodes that are no longer named are disconnected, unless
// the node is Public. Connections to the others stay. After an error nothing has changed.
func (r *Rotation) SetPeers(peers []string) error { return r.app.peers.Set(peers) }

// Circle says who may have this node's mempools. It is not known while the node catches up: the set may have changed since.
func (r *Rotation) Circle() (_ mempool.Circle, known bool) {
	c := mempool.Circle{Peers: r.app.peers.Neighbours()}
	for _, o := range r.app.current().Set.Operators() {
		if o.Address != r.app.keys.Operator {
			c.Operators = append(c.Operators, o.Address)
		}
	}
	return c, r.app.phase() == voting
}

// Lag returns by how many heights the set is ahead of this node, as far as its peers tell.
func (r *Rotation) Lag() uint64 {
	s := r.app.current()
	reached, _ := r.app.presence.Reached(gossip.Committed(r.app.gossip.Peers()), s.Set)
	return max(reached, s.Height) - s.Height
}

// credible returns the height at which block sync ends, whatever some peers claim (cometbft-patches).
func (a *app) credible(claims map[p2p.ID]int64) (int64, bool) {
	height, quorum := a.presence.Reached(claims, a.current().Set)
	return int64(height), quorum
}
