package attest

import (
	"context"
	"slices"
	"time"

	"github.com/cometbft/cometbft/p2p"
)

// Sentry lets a server answer in the name of the operator behind it. That one signs only what it has itself, so a sentry
// can forge nothing.
type Sentry struct {
	// Private says whether a peer is that operator.
	Private func(p2p.ID) bool
	// Needs says what the answer to a question has to have of the operator. Such content has to be short.
	Needs func(Question) (signature, content bool)
}

// vouchTime is how long a sentry waits for its operator.
const vouchTime = 10 * time.Second

func (s *Sentry) private(p p2p.Peer) bool { return s.Private != nil && s.Private(p.ID()) }

// vouch replaces this node's answer by its operator's, if it has one that answers.
func (s *Server) vouch(ctx context.Context, r request) {
	if s.Sentry.Private == nil || s.Sentry.private(r.peer) || r.msg.Answer.Refusal != "" {
		return
	}
	peers := s.Switch.Peers().Copy()
	i := slices.IndexFunc(peers, s.Sentry.private)
	signature, content := s.Sentry.Needs(r.msg.Question)
	ask := &message{Nonce: r.msg.Nonce, Question: r.msg.Question, Full: r.msg.Full && content}
	if i < 0 || !signature || !peers[i].TrySend(ask.envelope()) {
		return
	}
	for late := s.clock.After(vouchTime); ; {
		select {
		case m := <-s.vouched:
			if m.Nonce != ask.Nonce || m.Question != ask.Question {
				continue
			}
			if !content {
				m.Answer.Content = r.msg.Answer.Content
			}
			r.msg.Answer = m.Answer
		case <-late:
		case <-ctx.Done():
		}
		return
	}
}

// takeVouched says whether an answer is one that vouch has asked for.
func (s *Server) takeVouched(from p2p.Peer, m *message) bool {
	if !s.Sentry.private(from) {
		return false
	}
	asked, _ := s.Sentry.Needs(m.Question)
	if asked {
		select {
		case s.vouched <- m:
		default:
		}
	}
	return asked
}
