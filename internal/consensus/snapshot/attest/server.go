package attest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
)

// The budget of a server, for all peers together.
const (
	bytesPerSecond = 8 << 20
	// restFactor is how many times longer than an answer took the server rests after it: it uses at most a
	// tenth of one core.
	restFactor = 9
)

// ErrUnknown says that a Source does not have what it is asked for.
var ErrUnknown = errors.New("it does not have that")

// Source answers a question.
type Source func(q Question) (digest Digest, content []byte, err error)

// Server is a node's reactor. It answers one question at a time, takes its peers in turn, and writes nothing
// to the disk.
type Server struct {
	p2p.BaseReactor
	Sentry Sentry // optional; set it before the server runs

	set     common.Hash
	key     keys.Key
	source  Source
	clock   clock.Clock
	log     log.Logger
	wake    chan struct{}
	vouched chan *message // from the operator behind this node

	mu     sync.Mutex
	queue  []request // at most one of each peer
	polled map[p2p.ID][]byte
}

type request struct {
	peer p2p.Peer
	msg  *message
}

// NewServer makes a server that signs with an operator key, which may be nil.
func NewServer(set common.Hash, key keys.Key, source Source, clk clock.Clock, l log.Logger) *Server {
	s := &Server{set: set, key: key, source: source, clock: clk, log: l, wake: make(chan struct{}, 1), vouched: make(chan *message, 4), polled: map[p2p.ID][]byte{}}
	s.BaseReactor = *p2p.NewBaseReactor(ReactorName, s)
	return s
}

// GetChannels implements p2p.Reactor.
func (s *Server) GetChannels() []*p2p.ChannelDescriptor { return channels(maxNodeMessage) }

// RemovePeer implements p2p.Reactor.
func (s *Server) RemovePeer(p p2p.Peer, _ any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.polled, p.ID())
	s.queue = slices.DeleteFunc(s.queue, func(r request) bool { return r.peer == p })
}

// Receive implements p2p.Reactor. Its goroutine also reads the peer's votes, so it only fills the queue. A
// peer's new question replaces the one that waits.
func (s *Server) Receive(e p2p.Envelope) {
	m, err := decode(e)
	if err != nil {
		s.Switch.StopPeerForError(e.Src, err)
		return
	}
	if m.Answer != nil && s.takeVouched(e.Src, m) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.Answer != nil {
		s.polled[e.Src.ID()] = m.Answer.Content
		return
	}
	i := slices.IndexFunc(s.queue, func(r request) bool { return r.peer.ID() == e.Src.ID() })
	if i >= 0 {
		s.queue[i] = request{e.Src, m}
		return
	}
	s.queue = append(s.queue, request{e.Src, m})
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Poll asks all connected nodes a question with a short answer. It returns the newest answer that each has
// given so far, unchecked.
func (s *Server) Poll(q Question) [][]byte {
	for _, p := range s.Switch.Peers().Copy() {
		p.TrySend((&message{Question: q, Full: true}).envelope())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.polled))
}

// Run answers until ctx ends.
func (s *Server) Run(ctx context.Context) {
	for ctx.Err() == nil {
		r, ok := s.next()
		if !ok {
			select {
			case <-s.wake:
			case <-ctx.Done():
			}
			continue
		}
		began := s.clock.Now()
		if err := s.answer(r.msg); err != nil {
			if !errors.Is(err, ErrUnknown) {
				s.log.Warn("Snapshot cannot be served", "peer", r.peer.ID(), "err", err)
				err = errors.New("it has failed: see its log")
			}
			r.msg.Answer = &answer{Refusal: err.Error()}
		}
		took := s.clock.Since(began)
		s.vouch(ctx, r)
		r.peer.TrySend(r.msg.envelope())
		sending := time.Duration(len(r.msg.Answer.Content)) * time.Second / bytesPerSecond
		_ = s.clock.SleepCtx(ctx, max(sending, restFactor*took))
	}
}

func (s *Server) next() (request, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		return request{}, false
	}
	r := s.queue[0]
	s.queue = slices.Delete(s.queue, 0, 1)
	return r, true
}

func (s *Server) answer(m *message) error {
	digest, content, err := s.source(m.Question)
	if err != nil {
		return err
	}
	m.Answer = &answer{Digest: digest}
	if m.Full {
		m.Answer.Content = content
	}
	if s.key != nil {
		m.Answer.Signature, err = s.key.Sign(m.signed(s.set))
	}
	return err
}
