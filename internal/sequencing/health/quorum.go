package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// Quorum says who takes part, as far as the operator that was asked can hear.
type Quorum struct {
	Lost   bool   `json:"lost"`   // nothing is agreed on until some of the missing operators are back
	Voting uint64 `json:"voting"` // power that takes part; more than two thirds of Power are needed
	Power  uint64 `json:"power"`  // of all operators
	Round  uint64 `json:"round"`  // how many leaders have failed at the present height
	// AgreedAt is when the last height was agreed on. It is absent at genesis.
	AgreedAt *time.Time `json:"agreedAt,omitempty"`
	Missing  []Missing  `json:"missing"`
}

// Missing is an operator that does not take part.
type Missing struct {
	Name    string         `json:"name"`
	Address common.Address `json:"address"`
	Power   uint64         `json:"power"`
	// Since is when it was last heard. It is absent if no message from it is known.
	Since     *time.Time `json:"since,omitempty"`
	Connected bool       `json:"connected"` // its node is connected but not voting
}

// NewQuorum converts the RPC's quorum. It returns nil if the RPC has an earlier version without one.
func NewQuorum(q *client.Quorum) *Quorum {
	if q == nil {
		return nil
	}
	out := &Quorum{
		Lost: q.Lost, Voting: uint64(q.Voting), Power: uint64(q.Power), Round: uint64(q.Round), AgreedAt: timeOf(q.AgreedAt), Missing: []Missing{},
	}
	for _, m := range q.Missing {
		out.Missing = append(out.Missing, Missing{Name: m.Name, Address: m.Address, Power: uint64(m.Power), Since: timeOf(m.Since), Connected: m.Connected})
	}
	return out
}

func timeOf(seconds *hexutil.Uint64) *time.Time {
	if seconds == nil {
		return nil
	}
	t := time.Unix(int64(*seconds), 0).UTC()
	return &t
}

// Loss explains that the quorum is lost. It is empty if there is a quorum.
func (q *Quorum) Loss() string {
	if q == nil || !q.Lost {
		return ""
	}
	text := fmt.Sprintf("the quorum is lost: %d of %d voting power is online, and more than two thirds is needed", q.Voting, q.Power)
	if q.AgreedAt != nil {
		text += "; halted since " + At(q.AgreedAt)
	}
	if missing := q.Power - q.Voting; 3*missing > 2*q.Power {
		// The other side of a partition may have a quorum.
		return text + ". The missing operators form a quorum, so this one may be cut off from them"
	}
	if slices.ContainsFunc(q.Missing, func(m Missing) bool { return !m.Connected }) {
		return text + ". Start the missing operators"
	}
	return text + ". Ask the missing operators for their status"
}

// Absence explains how an operator is missing.
func (m *Missing) Absence() string {
	text := fmt.Sprintf("operator %s is missing", m.Name)
	if m.Since != nil {
		text += " since " + At(m.Since)
	}
	if m.Connected {
		return text + ": its node is connected but not voting"
	}
	return text + ": its node is not connected here"
}

// At formats a time for people, with its date: it may be days ago.
func At(t *time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
