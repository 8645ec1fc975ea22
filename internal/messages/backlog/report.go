package backlog

import (
	"fmt"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// patience is how long this operator may know of a message before it is a trouble: several turns of every leader.
const patience = time.Minute

// Stats describes the messages of one source chain that are in memory.
type Stats struct {
	Chain sequence.ChainID
	// Failed are those whose relay fails. Anybody can send one, so they are no trouble. Waiting are the others.
	Waiting, Failed int
	// Age is that of the oldest one that waits.
	Age time.Duration
	// Unread is the number of blocks that have yet to be searched.
	Unread uint64
	// Expiring are those in the last seventh of their lifetime, failed or not. Expired counts since the start.
	Expiring, Expired int
}

// Stats are ascending by chain. There are none if the policy relays only for bundles.
func (b *Backlog) Stats() (out []Stats) {
	if !b.cfg.Policy.Plain() {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.sources {
		out = append(out, s.stats)
	}
	return out
}

func (s *source) report() {
	now := s.cfg.Clock.Now()
	stats := Stats{Chain: s.id, Expired: s.expired}
	for _, x := range s.unread {
		stats.Unread += x[1] - x[0] + 1
	}
	members := map[sequence.ChainID]bool{}
	for _, c := range s.sources {
		members[c.id] = c.Status().Member
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var oldest *Message
	for _, m := range s.waiting {
		expiring := (s.tip.Number-m.BlockNumber)*s.Rollup.BlockTime > s.cfg.Expiry*6/7
		if expiring {
			stats.Expiring++
		}
		switch {
		case !members[s.id] || !members[m.Dest]:
		case m.failed && m.why != Budget:
			stats.Failed++
		default:
			stats.Waiting++
			stats.Age = max(stats.Age, now.Sub(time.Unix(int64(m.Slot), 0)))
			overdue := expiring || now.Sub(m.found) >= patience
			if overdue && (oldest == nil || m.Slot < oldest.Slot) {
				oldest = m
			}
		}
	}
	if stats.Expiring > 0 && s.stats.Expiring == 0 {
		s.cfg.Log.Warn("Messages will soon expire without a relay", "chain", s.id, "messages", stats.Expiring)
	}
	s.stats = stats
	text := ""
	if oldest != nil {
		text = fmt.Sprintf("the oldest message that waits on chain %s was sent to chain %s at %s (block %d, log %d), expires at %s, and is not relayed: %s",
			s.id, oldest.Dest, utc(uint64(oldest.Slot)), oldest.BlockNumber, oldest.Index, utc(uint64(oldest.Slot)+s.cfg.Expiry), oldest.why)
	}
	if s.cfg.Troubles.Report(trouble.Relay, s.id.String(), text) && text != "" {
		s.cfg.Log.Warn("A message waits for its relay", "why", text)
	}
}

func utc(seconds uint64) string {
	return time.Unix(int64(seconds), 0).UTC().Format("2006-01-02 15:04:05 UTC")
}

// countExpired reports the messages that wait in blocks before the oldest one that is still valid. The caller holds mu.
func (s *source) countExpired(oldest uint64) {
	var gone []*Message
	for _, m := range s.waiting {
		if m.BlockNumber < oldest {
			gone = append(gone, m)
		}
	}
	s.expired += len(gone)
	if len(gone) > 0 {
		m := gone[0]
		s.cfg.Log.Warn("Messages have expired without a relay", "chain", s.id, "messages", len(gone),
			"block", m.BlockNumber, "log", m.Index, "destination", m.Dest, "reverted", m.failed, "held", m.held)
	}
}
