package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cosmos/gogoproto/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// gossipPeer is a peer that only records what it receives.
type gossipPeer struct {
	p2p.Peer
	id   p2p.ID
	mu   sync.Mutex
	sent []string
	full bool
}

func (p *gossipPeer) ID() p2p.ID { return p.id }

func (p *gossipPeer) NodeInfo() p2p.NodeInfo {
	return p2p.DefaultNodeInfo{Channels: []byte{unframedChannel}}
}

func (p *gossipPeer) TrySend(e p2p.Envelope) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e.ChannelID != unframedChannel { // as a peer of the release
		return false
	}
	if !p.full {
		p.sent = append(p.sent, string(e.Message.(*types.BytesValue).Value))
	}
	return !p.full
}

func (p *gossipPeer) got() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]string(nil), p.sent...)
}

// gossipSwitch has peers, and records which were cut off.
type gossipSwitch struct {
	p2p.Switcher
	p2p.IPeerSet
	peers []p2p.Peer
	mu    sync.Mutex
	cut   []p2p.ID
}

func (s *gossipSwitch) Peers() p2p.IPeerSet { return s }
func (s *gossipSwitch) Copy() []p2p.Peer    { return s.peers }

func (s *gossipSwitch) StopPeerForError(p p2p.Peer, _ any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cut = append(s.cut, p.ID())
}

func (s *gossipSwitch) cutOff() []p2p.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]p2p.ID(nil), s.cut...)
}

type gossipWorld struct {
	*Reactor
	t     *testing.T
	sw    *gossipSwitch
	a, b  *gossipPeer
	clock *clock.DeterministicClock
	seen  *counts
}

type counts struct {
	mu sync.Mutex
	of map[string]int
}

func (c *counts) add(outcome string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of[outcome]++
}

func (c *counts) heard(outcome string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of[outcome]
}

func newGossipWorld(t *testing.T, l Limits, handle func(kind byte, data []byte) error) *gossipWorld {
	w := &gossipWorld{t: t, a: &gossipPeer{id: "a"}, b: &gossipPeer{id: "b"}, clock: clock.NewDeterministicClock(time.Unix(1000, 0)), seen: &counts{of: map[string]int{}}}
	w.sw = &gossipSwitch{peers: []p2p.Peer{w.a, w.b}}
	l = Limits{cmp.Or(l.Bytes, 1000), cmp.Or(l.MessagesPerSec, 1000), cmp.Or(l.BytesPerSec, 1e6), cmp.Or(l.Queue, 100), 100, cmp.Or(l.Faults, 20)}
	var err error
	w.Reactor, err = New(Config{
		Limits: l, Framed: func() bool { return false }, Trusted: func(id p2p.ID) bool { return id != "follower" },
		Count: w.seen.add, Clock: w.clock, Log: testflags.Log(t),
	})
	require.NoError(t, err)
	w.Register(Row{
		Kind: Bundle, Flooded: true, Handle: Content(func(data []byte) error { return handle(0, data) }),
		Welcome: func() [][]byte { return [][]byte{{'w'}} },
	})
	w.SetSwitch(w.sw)
	return w
}

// Whoever adds a kind has to say that followers may see it.
func TestKindsAreHiddenFromFollowers(t *testing.T) {
	w := newGossipWorld(t, Limits{}, func(byte, []byte) error { return nil })
	follower := &gossipPeer{id: "follower"}
	w.sw.peers = append(w.sw.peers, follower)
	w.Register(Row{Kind: Change, Public: true, MaxBytes: 4, Welcome: func() [][]byte { return [][]byte{{'p'}} }})
	w.run()
	w.receive(w.a, "\x00passed on")
	for _, kind := range []Kind{Bundle, Cancel, Change} {
		require.NoError(t, w.Broadcast(kind, []byte("own")))
	}
	w.AddPeer(follower)
	w.eventually(func() bool { return len(w.b.got()) == 3 && len(follower.got()) >= 2 })
	require.Equal(t, []string{"\x01own", "\x01p"}, follower.got())
	require.Equal(t, "0x70", fmt.Sprintf("%#x", unframedChannel))

	w.receive(w.a, "\x01above its limit")
	require.Equal(t, []p2p.ID{"a"}, w.sw.cutOff())
	require.Panics(t, func() { w.Register(Row{Kind: Change}) })
}

// run handles the queue until the test ends.
func (w *gossipWorld) run() {
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() { w.Run(ctx) })
	w.t.Cleanup(func() {
		cancel()
		done.Wait()
	})
}

func (w *gossipWorld) receive(from *gossipPeer, msg string) {
	w.Receive(p2p.Envelope{Src: from, ChannelID: unframedChannel, Message: &types.BytesValue{Value: []byte(msg)}})
}

func (w *gossipWorld) eventually(cond func() bool) {
	w.t.Helper()
	wait.Until(w.t, cond)
}

func TestGossipFlood(t *testing.T) {
	w := newGossipWorld(t, Limits{}, func(kind byte, data []byte) error { return nil })
	w.run()
	w.receive(w.a, "\x00bundle")
	w.eventually(func() bool { return len(w.b.got()) == 1 })
	w.receive(w.b, "\x00bundle")
	require.Equal(t, 1, w.seen.heard(Known), "a known message is not handled again")
	require.Empty(t, w.a.got(), "a message does not go back to its sender")
	require.NoError(t, w.Broadcast(Bundle, []byte("own")))
	require.Equal(t, []string{"\x00own"}, w.a.got())
	w.receive(w.a, "\x00own")
	require.Equal(t, 2, w.seen.heard(Known))
	w.b.mu.Lock()
	w.b.full = true
	w.b.mu.Unlock()
	require.NoError(t, w.Broadcast(Bundle, []byte("more")))
	require.Equal(t, 1, w.seen.heard(Unsent), "nobody waits for a slow peer")
	w.AddPeer(w.a)
	w.eventually(func() bool { got := w.a.got(); return got[len(got)-1] == "\x00w" })
	require.Empty(t, w.sw.cutOff())
}

func TestGossipLimits(t *testing.T) {
	handled := make(chan string, 1000)
	w := newGossipWorld(t, Limits{Bytes: 100, MessagesPerSec: 10, BytesPerSec: 200, Queue: 100}, func(_ byte, data []byte) error {
		handled <- string(data)
		return nil
	})
	for i := range 30 {
		w.receive(w.a, fmt.Sprintf("\x00%d", i))
	}
	require.Equal(t, 30-11, w.seen.heard(Limited), "messages are limited")
	w.receive(w.b, "\x00of another peer")
	require.Equal(t, 19, w.seen.heard(Limited), "each peer has its own limits")
	w.clock.AdvanceTime(time.Second)
	for i := range 5 {
		w.receive(w.a, "\x00"+string(make([]byte, 90))+fmt.Sprint(i))
	}
	require.Equal(t, 19+3, w.seen.heard(Limited), "bytes are limited")
	w.receive(w.b, string(make([]byte, 101)))
	require.Equal(t, 19+4, w.seen.heard(Limited), "a peer that takes larger bundles")
	require.Equal(t, 200+32, w.GetChannels()[0].RecvMessageCapacity, "stays connected")
	w.run()
	w.eventually(func() bool { return len(handled) == 11+1+2 })
}

func TestForecastsLeaveRoomForBundles(t *testing.T) {
	w := newGossipWorld(t, Limits{MessagesPerSec: 10}, nil)
	row := new(Forecasts).Row()
	row.Handle = Content(func([]byte) error { return ErrKnown })
	w.Register(row)
	for i := range 30 {
		w.Reactor.receive(inbound{peer: w.a, row: &row, data: []byte{byte(i)}})
	}
	require.Equal(t, 30-11, w.seen.heard(Limited))
	w.receive(w.a, "\x00a bundle")
	require.Equal(t, 30-11, w.seen.heard(Limited))
}

func TestGossipQueueIsBounded(t *testing.T) {
	w := newGossipWorld(t, Limits{Queue: 3}, func(byte, []byte) error { return nil })
	for i := range 5 { // nobody empties the queue
		w.receive(w.a, fmt.Sprintf("\x00%d", i))
	}
	require.Equal(t, 2, w.seen.heard(QueueFull))
}

func TestGossipFaults(t *testing.T) {
	answers := map[string]error{"known": ErrKnown, "later": ErrNotNow, "garbage": ErrGarbage}
	w := newGossipWorld(t, Limits{Faults: 3}, func(_ byte, data []byte) error {
		if err, ok := answers[string(data)]; ok {
			return fmt.Errorf("wrapped: %w", err)
		}
		return errors.New("bad signature")
	})
	w.run()
	for range 10 { // a bundle that is refused now may come again
		w.receive(w.a, "\x00later")
	}
	w.receive(w.a, "\x00known")
	w.eventually(func() bool { return w.seen.heard(Known) >= 1 && w.seen.heard(Refused) >= 1 })
	require.Empty(t, w.sw.cutOff(), "no fault of the peer")
	for i := range 3 {
		w.receive(w.a, fmt.Sprintf("\x00bad %d", i))
	}
	w.eventually(func() bool { return w.seen.heard(Fault) == 3 })
	require.Empty(t, w.sw.cutOff(), "a few faults are allowed")
	w.receive(w.a, "\x00bad 4")
	w.eventually(func() bool { return len(w.sw.cutOff()) == 1 })
	w.receive(w.b, "\x00garbage")
	w.eventually(func() bool { return len(w.sw.cutOff()) == 2 })
	require.Equal(t, []p2p.ID{"a", "b"}, w.sw.cutOff())
	for _, msg := range []string{"", "\x00", "\x05kind"} {
		before := len(w.sw.cutOff())
		w.receive(w.b, msg)
		require.Len(t, w.sw.cutOff(), before+1, "%q", msg)
	}
	require.Empty(t, w.a.got())
	require.Empty(t, w.b.got(), "invalid messages are not passed on")
}

func TestFramedGossip(t *testing.T) {
	w := newGossipWorld(t, Limits{}, func(byte, []byte) error { return nil })
	w.run()
	framed := func(data []byte) {
		w.Receive(p2p.Envelope{Src: w.a, ChannelID: framedChannel, Message: &types.BytesValue{Value: data}})
	}
	framed(protocol.Frames{{Kind: 200, Data: []byte("later")}, {Kind: uint8(Bundle), Data: []byte("bundle")}}.Encode())
	w.eventually(func() bool { return len(w.b.got()) == 1 })
	require.Equal(t, []string{"\x00bundle"}, w.b.got(), "a set at version 1 passes it on in the old form")
	require.Empty(t, w.sw.cutOff())
	require.Equal(t, framedChannel, w.pack(Amendment, []byte{1}).ChannelID)
	framed([]byte("\x00bundle"))
	require.Len(t, w.sw.cutOff(), 1)
}

func TestAThirdCannotClaimALag(t *testing.T) {
	require.EqualValues(t, 7, reached([]claim{{7, 1}, {1000, 1}, {6, 1}}, 3))
	require.Zero(t, reached([]claim{{1000, 1}, {0, 2}}, 3))
}

func TestDirectIsOneByte(t *testing.T) {
	for _, data := range [][]byte{nil, {2}, {1, 0}} {
		require.ErrorIs(t, DirectRow(nil).Handle(nil, data), ErrGarbage)
	}
}

func (*gossipPeer) IsRunning() bool { return true }

// A greeting says which operator a node belongs to. It counts only with that operator's signature for this node.
func TestGreeting(t *testing.T) {
	set, operator, greeting := greeter(t)
	peer := &gossipPeer{id: "a"}
	lost := 0
	p := NewPresence(set.ID(), clock.SystemClock, func() { lost++ })
	require.ErrorIs(t, p.greeted(peer, greeting("b"), set), ErrNotNow, "another node's greeting")
	require.ErrorIs(t, p.greeted(peer, []byte("garbage"), set), ErrGarbage)
	require.False(t, p.Gone(operator), "never seen is not gone")
	require.NoError(t, p.greeted(peer, greeting("a"), set))
	require.False(t, p.Gone(operator))
	p.Left(peer.ID())
	p.Left(peer.ID())
	require.True(t, p.Gone(operator))
	require.Equal(t, 1, lost)
	require.NoError(t, p.greeted(peer, greeting("a"), set))
	require.False(t, p.Gone(operator), "it came back")
}

func greeter(t *testing.T) (*operators.Set, common.Address, func(node p2p.ID) []byte) {
	key, _ := crypto.GenerateKey()
	operator := crypto.PubkeyToAddress(key.PublicKey)
	set := operators.NewSet(&operators.Genesis{Time: time.Unix(1, 0), Operators: []operators.Operator{{Address: operator, Power: 1}}})
	return set, operator, func(node p2p.ID) []byte {
		signature, err := crypto.Sign(GreetingDigest(set.ID(), node).Bytes(), key)
		require.NoError(t, err)
		return signature
	}
}

// An operator is not present if nothing comes over its connection, unless its node has a version that
// greets only once.
func TestSilentOperator(t *testing.T) {
	set, operator, greeting := greeter(t)
	peer := &gossipPeer{id: "a"}
	clk := clock.NewDeterministicClock(time.Unix(1000, 0))
	p := NewPresence(set.ID(), clk, func() {})
	greet := func() { require.NoError(t, p.greeted(peer, greeting("a"), set)) }
	require.False(t, p.greetedAgain(peer.ID()))
	greet()
	clk.AdvanceTime(time.Hour)
	require.True(t, p.Connected(operator))
	require.True(t, p.greetedAgain(peer.ID()))
	greeted := clk.Now()
	clk.AdvanceTime(silence)
	require.True(t, p.Connected(operator))
	clk.AdvanceTime(time.Second)
	require.False(t, p.Connected(operator))
	at, lost := p.LastSign(operator)
	require.True(t, lost)
	require.Equal(t, greeted, at)
	require.False(t, p.Gone(operator), "it has its usual turns as long as it is connected")
	require.True(t, p.greetedAgain(peer.ID()))
	require.True(t, p.Connected(operator))
	p.Left(peer.ID())
	require.False(t, p.greetedAgain(peer.ID()), "a new connection needs a new greeting")
	greet()
	require.True(t, p.Connected(operator))

	w := newGossipWorld(t, Limits{}, nil)
	w.Register(p.Row(func() [][]byte { return [][]byte{[]byte("own")} }, nil, nil))
	go w.Repeat(t.Context())
	w.eventually(func() bool {
		w.clock.AdvanceTime(repeatEvery)
		return len(w.a.got()) > 1
	})
	require.Equal(t, []string{"\x02own", "\x02own"}, w.a.got()[:2])
}
