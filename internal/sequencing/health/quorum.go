package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// Loss explains that the quorum is lost. It is empty if there is a quorum.
func Loss(q *client.Quorum) string {
	if q == nil || !q.Lost {
		return ""
	}
	text := fmt.Sprintf("the quorum is lost: %d of %d voting power is online, and more than two thirds is needed", q.Voting, q.Power)
	if q.AgreedAt != nil {
		text += "; halted since " + At(uint64(*q.AgreedAt))
	}
	if missing := q.Power - q.Voting; 3*missing > 2*q.Power {
		// The other side of a partition may have a quorum.
		return text + ". The missing operators form a quorum, so this one may be cut off from them"
	}
	if slices.ContainsFunc(q.Missing, func(m client.MissingOperator) bool { return !m.Connected }) {
		return text + ". Start the missing operators"
	}
	return text + ". Ask the missing operators for their status"
}

// Absence explains how an operator is missing.
func Absence(m client.MissingOperator) string {
	text := fmt.Sprintf("operator %s is missing", m.Name)
	if m.Since != nil {
		text += " since " + At(uint64(*m.Since))
	}
	if m.Connected {
		return text + ": its node is connected but not voting"
	}
	return text + ": its node is not connected here"
}

// At formats a Unix time for people, with its date: it may be days ago.
func At(seconds uint64) string {
	return time.Unix(int64(seconds), 0).UTC().Format("2006-01-02 15:04:05 UTC")
}
