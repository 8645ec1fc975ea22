package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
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

const (
	// Name is the reactor's in CometBFT's switch.
	Name = "SHAREDSEQ"
	// On both channels a message is a protobuf BytesValue. On that of protocol version 1, it has a byte for the kind and
	// then the content. On the other it has frames. A peer that does not have the second channel gets nothing on it.
	unframedChannel = byte(0x70)
	framedChannel   = byte(0x71)

	// knownPeers is for how many peers the used part of their limits is remembered, also while they
	// are disconnected. So a new connection does not reset the limits.
	knownPeers = 256

	// repeatEvery is how often a node repeats its greeting. Without it, a connection over which nothing
	// comes any more would end only after minutes.
	repeatEvery = 2 * time.Second
)

// Config of a Reactor.
type Config struct {
	Limits Limits
	// Framed says whether the set has left protocol version 1. Peers leave it at other moments, so both channels are read.
	Framed func() bool
	// Trusted says whether a peer may see the kinds that are not public.
	Trusted func(id p2p.ID) bool
	// Left receives the peers whose connections end.
	Left  func(id p2p.ID)
	Count func(outcome string)
	Clock clock.Clock
	Log   log.Logger
}

// Reactor sends and receives messages by the rows of its table.
type Reactor struct {
	p2p.BaseReactor

	cfg   Config
	rows  []*Row // in the order of their welcomes
	table [math.MaxUint8 + 1]*Row

	sw        atomic.Pointer[p2p.Switcher]
	received  chan inbound
	connected chan p2p.Peer // waiting for their welcome
	seen      *lru.Cache[common.Hash, struct{}]

	mu    sync.Mutex
	peers *lru.Cache[p2p.ID, *peerLimits]
}

type inbound struct {
	peer p2p.Peer
	row  *Row
	data []byte
	hash common.Hash // if the kind is flooded
}

// peerLimits are token buckets.
type peerLimits struct {
	shared, apart allowance // see Row.Apart
	faults        *rate.Limiter
}

type allowance struct{ messages, bytes *rate.Limiter }

func newAllowance(c Limits) allowance {
	return allowance{
		messages: rate.NewLimiter(rate.Limit(c.MessagesPerSec), int(c.MessagesPerSec)+1),
		bytes:    rate.NewLimiter(rate.Limit(c.BytesPerSec), int(c.BytesPerSec)+1),
	}
}

// allows counts a message of a kind, and says whether the peer may send it.
func (l *peerLimits) allows(row *Row, size int, now time.Time) bool {
	a := l.shared
	if row.Apart {
		a = l.apart
	}
	return a.messages.AllowN(now, 1) && a.bytes.AllowN(now, size)
}

// New makes a reactor with an empty table.
func New(cfg Config) (*Reactor, error) {
	g := &Reactor{cfg: cfg, received: make(chan inbound, cfg.Limits.Queue), connected: make(chan p2p.Peer, 2*operators.MaxOperators)}
	g.BaseReactor = *p2p.NewBaseReactor(Name, g)
	var err error
	if g.seen, err = lru.New[common.Hash, struct{}](cfg.Limits.Seen); err != nil {
		return nil, fmt.Errorf("consensus: gossip: %w", err)
	}
	if g.peers, err = lru.New[p2p.ID, *peerLimits](knownPeers); err != nil {
		return nil, fmt.Errorf("consensus: gossip: %w", err)
	}
	return g, nil
}

// Register adds rows, before the reactor starts. A kind has one row.
func (g *Reactor) Register(rows ...Row) {
	for _, row := range rows {
		if g.table[row.Kind] != nil {
			panic(fmt.Sprintf("gossip kind %d has two rows", row.Kind))
		}
		g.table[row.Kind] = &row
		g.rows = append(g.rows, &row)
	}
}

// GetChannels implements p2p.Reactor. A message over RecvMessageCapacity ends the connection.
func (g *Reactor) GetChannels() (channels []*p2p.ChannelDescriptor) {
	for _, id := range []byte{unframedChannel, framedChannel} {
		channels = append(channels, &p2p.ChannelDescriptor{
			ID: id, Priority: 3, SendQueueCapacity: 1024,
			// A longer message ends the connection, votes included. So it is the most that any peer can be configured to send.
			RecvMessageCapacity: int(g.cfg.Limits.BytesPerSec) + 32, MessageType: &types.BytesValue{},
		})
	}
	return channels
}

// SetSwitch implements p2p.Reactor.
func (g *Reactor) SetSwitch(sw p2p.Switcher) { g.sw.Store(&sw) }

// AddPeer implements p2p.Reactor. It must not block.
func (g *Reactor) AddPeer(p p2p.Peer) {
	select {
	case g.connected <- p:
	default:
	}
}

// RemovePeer implements p2p.Reactor.
func (g *Reactor) RemovePeer(p p2p.Peer, _ any) { g.cfg.Left(p.ID()) }

// Peers returns those that are connected.
func (g *Reactor) Peers() []p2p.Peer {
	sw := g.sw.Load()
	if sw == nil { // not started
		return nil
	}
	return (*sw).Peers().Copy()
}

// Receive implements p2p.Reactor.
func (g *Reactor) Receive(e p2p.Envelope) {
	frames, err := unpack(e)
	if err != nil {
		g.disconnect(e.Src, err)
	}
	for _, f := range frames {
		if row := g.table[f.Kind]; row != nil {
			g.receive(inbound{peer: e.Src, row: row, data: f.Data})
		}
	}
}

func unpack(e p2p.Envelope) (protocol.Frames, error) {
	v, ok := e.Message.(*types.BytesValue)
	switch {
	case ok && e.ChannelID == framedChannel:
		return protocol.DecodeFrames(v.Value)
	case !ok || len(v.Value) < 2 || Kind(v.Value[0]) > lastUnframed:
		return nil, errors.New("its message is not of the shared sequencer")
	}
	return protocol.Frames{{Kind: v.Value[0], Data: v.Value[1:]}}, nil
}

func (g *Reactor) pack(kind Kind, data []byte) p2p.Envelope {
	if kind <= lastUnframed && !g.cfg.Framed() {
		return p2p.Envelope{ChannelID: unframedChannel, Message: &types.BytesValue{Value: append([]byte{byte(kind)}, data...)}}
	}
	return p2p.Envelope{ChannelID: framedChannel, Message: &types.BytesValue{Value: protocol.Frames{{Kind: uint8(kind), Data: data}}.Encode()}}
}

func hashOf(kind Kind, data []byte) common.Hash {
	return crypto.Keccak256Hash([]byte{byte(kind)}, data)
}

func (g *Reactor) receive(m inbound) {
	if most := m.row.MaxBytes; most > 0 && len(m.data) > most {
		g.judge(m, fmt.Errorf("%w: a message of kind %d with %d bytes, at most %d", ErrGarbage, m.row.Kind, len(m.data), most))
		return
	}
	if m.row.Urgent != nil {
		if handled, err := m.row.Urgent(m.peer, m.data); handled {
			g.judge(m, err)
			return
		}
	}
	size := 1 + len(m.data)
	if !g.limitsOf(m.peer.ID()).allows(m.row, size, g.cfg.Clock.Now()) || size > g.cfg.Limits.Bytes {
		g.cfg.Count(Limited)
		return
	}
	if m.row.Inline && !m.row.Flooded {
		g.judge(m, m.row.Handle(m.peer, m.data))
		return
	}
	if m.row.Flooded {
		m.hash = hashOf(m.row.Kind, m.data)
		if g.seen.Contains(m.hash) {
			g.cfg.Count(Known)
			return
		}
	}
	m.data = bytes.Clone(m.data) // or it would keep all frames of its message alive
	if m.row.Inline {
		g.process(m)
		return
	}
	select {
	case g.received <- m:
	default:
		g.cfg.Count(QueueFull)
	}
}

func (g *Reactor) limitsOf(id p2p.ID) *peerLimits {
	g.mu.Lock()
	defer g.mu.Unlock()
	l, ok := g.peers.Get(id)
	if !ok {
		c := g.cfg.Limits
		l = &peerLimits{shared: newAllowance(c), apart: newAllowance(c), faults: rate.NewLimiter(rate.Every(time.Second), c.Faults)}
		g.peers.Add(id, l)
	}
	return l
}

// Run handles the queue until ctx ends.
func (g *Reactor) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-g.connected:
			for _, row := range g.rows {
				if row.Welcome == nil || !g.shows(p, row.Kind) {
					continue
				}
				for _, data := range row.Welcome() {
					g.Send(p, row.Kind, data)
				}
			}
		case m := <-g.received:
			g.process(m)
		}
	}
}

// Repeat sends the repeated kinds until ctx ends. It does not wait for the queue, which may be long.
func (g *Reactor) Repeat(ctx context.Context) {
	for g.cfg.Clock.SleepCtx(ctx, repeatEvery) == nil {
		for _, row := range g.rows {
			if !row.Repeated {
				continue
			}
			for _, data := range row.Welcome() {
				g.flood(row.Kind, data, "")
			}
		}
	}
}

// process handles a message, and passes it on.
func (g *Reactor) process(m inbound) {
	if m.row.Flooded {
		if ok, _ := g.seen.ContainsOrAdd(m.hash, struct{}{}); ok { // another copy was in the queue
			g.cfg.Count(Known)
			return
		}
	}
	err := m.row.Handle(m.peer, m.data)
	if errors.Is(err, ErrNotNow) {
		g.seen.Remove(m.hash) // it may be valid later
	}
	if err != nil {
		g.judge(m, err)
		return
	}
	g.cfg.Count(Taken)
	if m.row.Flooded {
		g.flood(m.row.Kind, m.data, m.peer.ID())
	}
}

// judge holds a handler's error against the peer.
func (g *Reactor) judge(m inbound, err error) {
	switch {
	case err == nil:
	case errors.Is(err, ErrKnown):
		g.cfg.Count(Known)
	case errors.Is(err, ErrNotNow):
		g.cfg.Count(Refused)
	case errors.Is(err, ErrGarbage):
		g.cfg.Count(Fault)
		g.disconnect(m.peer, err)
	default:
		g.cfg.Count(Fault)
		g.cfg.Log.Debug("Peer sent an invalid message", "peer", m.peer.ID(), "err", err)
		if !g.limitsOf(m.peer.ID()).faults.AllowN(g.cfg.Clock.Now(), 1) {
			g.disconnect(m.peer, fmt.Errorf("too many of its messages are invalid, the last one: %w", err))
		}
	}
}

// Broadcast sends a message of this node to all peers.
func (g *Reactor) Broadcast(kind Kind, data []byte) error {
	if most := g.cfg.Limits.Bytes - 1; len(data) > most {
		return fmt.Errorf("%d bytes are too long for operators to pass on, at most %d", len(data), most)
	}
	g.seen.Add(hashOf(kind, data), struct{}{})
	g.flood(kind, data, "")
	return nil
}

// flood sends a message to the peers. It is passed on from one of them, or else this node's own.
func (g *Reactor) flood(kind Kind, data []byte, from p2p.ID) {
	e, row := g.pack(kind, data), g.table[kind]
	narrowed := from != "" && row.Onward != nil
	for _, p := range g.Peers() {
		if p.ID() == from || narrowed && !row.Onward(p.ID()) {
			continue
		}
		g.send(p, kind, e)
	}
}

// Send sends a message to one peer, and says whether it is on its way. It does not wait.
func (g *Reactor) Send(p p2p.Peer, kind Kind, data []byte) bool {
	return g.send(p, kind, g.pack(kind, data))
}

func (g *Reactor) send(p p2p.Peer, kind Kind, e p2p.Envelope) bool {
	if !g.shows(p, kind) {
		return false
	}
	sent := p.TrySend(e)
	if !sent && hasChannel(p, e.ChannelID) {
		g.cfg.Count(Unsent)
	}
	return sent
}

func (g *Reactor) shows(p p2p.Peer, kind Kind) bool {
	row := g.table[kind]
	return row != nil && (row.Public || g.cfg.Trusted(p.ID())) && (row.To == nil || row.To(p.ID()))
}

func hasChannel(p p2p.Peer, channel byte) bool {
	info, ok := p.NodeInfo().(p2p.DefaultNodeInfo)
	return ok && info.HasChannel(channel)
}

func (g *Reactor) disconnect(p p2p.Peer, reason error) {
	g.cfg.Count(CutOff)
	g.cfg.Log.Warn("Peer is disconnected", "peer", p.ID(), "err", reason)
	(*g.sw.Load()).StopPeerForError(p, reason)
}
