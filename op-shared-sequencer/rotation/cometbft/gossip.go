package cometbft

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cosmos/gogoproto/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Errors of Config.OnBundle for bundles that it does not take. All other errors count as a fault of
// the peer.
var (
	// ErrKnown says that the bundle is there already.
	ErrKnown = errors.New("known already")
	// ErrNotNow says that the bundle is well formed and cannot be taken now. The peer is not at fault.
	ErrNotNow = errors.New("not now")
	// ErrGarbage says that no honest node passes this on. The peer is disconnected at once.
	ErrGarbage = errors.New("garbage")
)

const (
	gossipName = "SHAREDSEQ"
	// On both channels a message is a protobuf BytesValue. On that of protocol version 1, it has a byte for the kind and
	// then the content. On the other it has frames. A peer that does not have the second channel gets nothing on it.
	gossipChannel = byte(0x70)
	framedChannel = byte(0x71)

	kindBundle = byte(0)
	kindChange = byte(1)
	// kindGreeting is the first message of an operator's node: a signature that says which operator
	// it belongs to. The node repeats it, and its peers do not pass it on.
	kindGreeting = byte(2)
	kindCancel   = byte(3)
	kindEnvelope = byte(4)
	lastUnframed = kindEnvelope
	// kindAnnouncement follows each greeting, and is not passed on either.
	kindAnnouncement = byte(5)
	kindAmendment    = byte(6)
	kindSubmission   = byte(7)
	kindHandOver     = byte(8)
	kindClaim        = byte(9)
	kindSighting     = byte(10)
	kindThrottle     = byte(11) // of a follower; it is not passed on
	kindDirect       = byte(12) // is repeated with the greeting, and is not passed on
	lastKind         = kindDirect

	// knownPeers is for how many peers the used part of their limits is remembered, also while they
	// are disconnected. So a new connection does not reset the limits.
	knownPeers = 256
)

// gossip floods bundles and changes between operators. CometBFT's mempool takes several times as
// long, and gives messages an order that nobody needs.
type gossip struct {
	p2p.BaseReactor

	limits  GossipLimits
	clock   clock.Clock
	log     log.Logger
	metrics Metrics
	handle  func(kind byte, data []byte) error
	welcome func() [][]byte // returns the messages for a peer that connects

	// Calls about the presence of peers.
	greeted      func(p p2p.Peer, signature []byte) error // the first greeting
	greetedAgain func(id p2p.ID) bool                     // any greeting; true if the first one was accepted before
	left         func(id p2p.ID)                          // the connection has ended
	// toldVote takes a sighting of this node's own vote.
	toldVote func(vote []byte) error
	// greeting is sent to all peers again and again; nil: nothing is sent.
	greeting     []byte
	announcement func() []byte
	direct       func() bool // see direct.go
	// repeated returns what follows each greeting: a peer that was behind could not take it the first time.
	repeated func() [][]byte
	// framed says whether the set has left protocol version 1. Peers leave it at other moments, so both channels are read.
	framed func() bool
	// trusted says whether a peer may see what waits to be ordered. throttled receives throttles.
	trusted   func(id p2p.ID) bool
	throttled func(from p2p.ID, data []byte) error

	sw        atomic.Pointer[p2p.Switcher]
	received  chan inbound
	connected chan p2p.Peer // waiting for their welcome
	seen      *lru.Cache[common.Hash, struct{}]

	mu    sync.Mutex
	peers *lru.Cache[p2p.ID, *peerLimits]
}

type inbound struct {
	peer p2p.Peer
	hash common.Hash
	msg  []byte
}

// peerLimits are token buckets.
type peerLimits struct{ messages, bytes, faults *rate.Limiter }

func newGossip(cfg *Config, handle func(byte, []byte) error, welcome func() [][]byte) (*gossip, error) {
	g := &gossip{
		greeted: func(p2p.Peer, []byte) error { return nil }, greetedAgain: func(p2p.ID) bool { return false }, left: func(p2p.ID) {},
		framed: func() bool { return false }, repeated: func() [][]byte { return nil }, announcement: protocol.Announcement{Newest: protocol.Newest}.Encode,
		trusted: func(p2p.ID) bool { return true }, throttled: func(p2p.ID, []byte) error { return nil },
		limits: cfg.Gossip, clock: cfg.Clock, log: cfg.Log, metrics: cfg.Metrics, handle: handle, welcome: welcome,
		received: make(chan inbound, cfg.Gossip.Queue), connected: make(chan p2p.Peer, 2*operators.MaxOperators),
	}
	g.toldVote = func([]byte) error { return nil }
	g.direct = func() bool { return false }
	g.BaseReactor = *p2p.NewBaseReactor(gossipName, g)
	var err error
	if g.seen, err = lru.New[common.Hash, struct{}](cfg.Gossip.Seen); err != nil {
		return nil, fmt.Errorf("consensus: gossip: %w", err)
	}
	if g.peers, err = lru.New[p2p.ID, *peerLimits](knownPeers); err != nil {
		return nil, fmt.Errorf("consensus: gossip: %w", err)
	}
	return g, nil
}

// GetChannels implements p2p.Reactor. A message over RecvMessageCapacity ends the connection.
func (g *gossip) GetChannels() (channels []*p2p.ChannelDescriptor) {
	for _, id := range []byte{gossipChannel, framedChannel} {
		channels = append(channels, &p2p.ChannelDescriptor{
			ID: id, Priority: 3, SendQueueCapacity: 1024,
			// A longer message ends the connection, votes included. So it is the most that any peer can be configured to send.
			RecvMessageCapacity: int(g.limits.BytesPerSec) + 32, MessageType: &types.BytesValue{},
		})
	}
	return channels
}

// SetSwitch implements p2p.Reactor.
func (g *gossip) SetSwitch(sw p2p.Switcher) { g.sw.Store(&sw) }

// AddPeer implements p2p.Reactor. It must not block.
func (g *gossip) AddPeer(p p2p.Peer) {
	select {
	case g.connected <- p:
	default:
	}
}

// RemovePeer implements p2p.Reactor.
func (g *gossip) RemovePeer(p p2p.Peer, _ any) { g.left(p.ID()) }

// Receive implements p2p.Reactor. Its goroutine also reads the peer's votes, so it only checks the
// limits and fills the queue.
func (g *gossip) Receive(e p2p.Envelope) {
	msgs, err := unpack(e)
	if err != nil {
		g.disconnect(e.Src, err)
	}
	for _, msg := range msgs {
		g.receive(e.Src, msg)
	}
}

// unpack returns the messages of known kinds in an envelope, each as its kind and then its content.
func unpack(e p2p.Envelope) (msgs [][]byte, err error) {
	v, ok := e.Message.(*types.BytesValue)
	switch {
	case ok && e.ChannelID == framedChannel:
		frames, err := protocol.DecodeFrames(v.Value)
		for _, f := range frames {
			if f.Kind <= lastKind {
				msgs = append(msgs, append([]byte{f.Kind}, f.Data...))
			}
		}
		return msgs, err
	case !ok || len(v.Value) < 2 || v.Value[0] > lastUnframed:
		return nil, errors.New("its message is not of the shared sequencer")
	}
	return [][]byte{v.Value}, nil
}

func (g *gossip) pack(msg []byte) p2p.Envelope {
	if msg[0] <= lastUnframed && !g.framed() {
		return p2p.Envelope{ChannelID: gossipChannel, Message: &types.BytesValue{Value: msg}}
	}
	return p2p.Envelope{ChannelID: framedChannel, Message: &types.BytesValue{Value: protocol.Frames{{Kind: msg[0], Data: msg[1:]}}.Encode()}}
}

func (g *gossip) receive(from p2p.Peer, msg []byte) {
	// A sign of life counts at once, whatever the limits and the queue are.
	if msg[0] == kindGreeting && g.greetedAgain(from.ID()) {
		return
	}
	// This has to arrive before the node's first vote, so it does not wait either.
	if msg[0] == kindSighting && len(msg) > 1 && msg[1] == sightedVote {
		if err := g.toldVote(msg[2:]); err != nil {
			g.disconnect(from, err)
		}
		return
	}
	l, now := g.limitsOf(from.ID()), g.clock.Now()
	if !l.messages.AllowN(now, 1) || !l.bytes.AllowN(now, len(msg)) || len(msg) > g.limits.Bytes {
		g.metrics.Gossip(GossipLimited)
		return
	}
	if own, err := g.takeOwn(from, msg[0], msg[1:]); own {
		if err != nil {
			g.disconnect(from, err)
		}
		return
	}
	hash := crypto.Keccak256Hash(msg)
	if msg[0] != kindGreeting && g.seen.Contains(hash) {
		g.metrics.Gossip(GossipKnown)
		return
	}
	select {
	case g.received <- inbound{from, hash, msg}:
	default:
		g.metrics.Gossip(GossipQueueFull)
	}
}

// takeOwn handles a message if it is one in which a peer tells of itself. These are not passed on.
func (g *gossip) takeOwn(from p2p.Peer, kind byte, data []byte) (own bool, _ error) {
	switch kind {
	case kindAnnouncement:
		return true, keepAnnouncement(from, data)
	case kindThrottle:
		return true, g.throttled(from.ID(), data)
	case kindDirect:
		return true, keepDirect(from, data)
	}
	return false, nil
}

func (g *gossip) limitsOf(id p2p.ID) *peerLimits {
	g.mu.Lock()
	defer g.mu.Unlock()
	l, ok := g.peers.Get(id)
	if !ok {
		c := g.limits
		l = &peerLimits{
			messages: rate.NewLimiter(rate.Limit(c.MessagesPerSec), int(c.MessagesPerSec)+1),
			bytes:    rate.NewLimiter(rate.Limit(c.BytesPerSec), int(c.BytesPerSec)+1),
			faults:   rate.NewLimiter(rate.Every(time.Second), c.Faults),
		}
		g.peers.Add(id, l)
	}
	return l
}

// run handles the queue until ctx ends.
func (g *gossip) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-g.connected:
			g.send(p, g.announce())
			for _, msg := range g.welcome() {
				g.send(p, g.pack(msg))
			}
		case m := <-g.received:
			g.process(m)
		}
	}
}

// greet repeats this node's greeting until ctx ends. It does not wait for the queue, which may be long.
func (g *gossip) greet(ctx context.Context) {
	if g.greeting == nil {
		return
	}
	ticker := g.clock.NewTicker(greetEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.Ch():
			g.flood(g.pack(g.greeting), "")
			g.flood(g.announce(), "")
			g.flood(g.pack(directMessage(g.direct())), "")
			for _, msg := range g.repeated() {
				g.flood(g.pack(msg), "")
			}
		}
	}
}

func (g *gossip) announce() p2p.Envelope {
	return g.pack(append([]byte{kindAnnouncement}, g.announcement()...))
}

// process handles a message, and passes it on if it is new and valid.
func (g *gossip) process(m inbound) {
	greeting := m.msg[0] == kindGreeting
	var err error
	if greeting {
		err = g.greeted(m.peer, m.msg[1:])
	} else {
		if ok, _ := g.seen.ContainsOrAdd(m.hash, struct{}{}); ok { // another copy was in the queue
			g.metrics.Gossip(GossipKnown)
			return
		}
		err = g.handle(m.msg[0], m.msg[1:])
	}
	switch {
	case err == nil:
		g.metrics.Gossip(GossipTaken)
		if !greeting {
			g.flood(g.pack(m.msg), m.peer.ID())
		}
	case errors.Is(err, ErrKnown):
		g.metrics.Gossip(GossipKnown)
	case errors.Is(err, ErrNotNow):
		g.metrics.Gossip(GossipRefused)
		g.seen.Remove(m.hash) // it may be valid later
	case errors.Is(err, ErrGarbage):
		g.metrics.Gossip(GossipFault)
		g.disconnect(m.peer, err)
	default:
		g.metrics.Gossip(GossipFault)
		g.log.Debug("Peer sent an invalid message", "peer", m.peer.ID(), "err", err)
		if !g.limitsOf(m.peer.ID()).faults.AllowN(g.clock.Now(), 1) {
			g.disconnect(m.peer, fmt.Errorf("too many of its messages are invalid, the last one: %w", err))
		}
	}
}

// broadcast sends a message of this node to all peers.
func (g *gossip) broadcast(kind byte, data []byte) error {
	if len(data)+1 > g.limits.Bytes {
		return fmt.Errorf("%d bytes are too long for operators to pass on, at most %d", len(data), g.limits.Bytes-1)
	}
	msg := append([]byte{kind}, data...)
	g.seen.Add(crypto.Keccak256Hash(msg), struct{}{})
	g.flood(g.pack(msg), "")
	return nil
}

// flood sends a message to all peers except one.
func (g *gossip) flood(e p2p.Envelope, except p2p.ID) {
	sw := g.sw.Load()
	if sw == nil { // not started
		return
	}
	for _, p := range (*sw).Peers().Copy() {
		if p.ID() != except {
			g.send(p, e)
		}
	}
}

func (g *gossip) send(p p2p.Peer, e p2p.Envelope) {
	if !g.trusted(p.ID()) && confidential(e) {
		return
	}
	if !p.TrySend(e) && hasChannel(p, e.ChannelID) {
		g.metrics.Gossip(GossipUnsent)
	}
}

func hasChannel(p p2p.Peer, channel byte) bool {
	info, ok := p.NodeInfo().(p2p.DefaultNodeInfo)
	return ok && info.HasChannel(channel)
}

func (g *gossip) disconnect(p p2p.Peer, reason error) {
	g.metrics.Gossip(GossipCutOff)
	g.log.Warn("Peer is disconnected", "peer", p.ID(), "err", reason)
	(*g.sw.Load()).StopPeerForError(p, reason)
}
