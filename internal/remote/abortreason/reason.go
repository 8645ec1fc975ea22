// Package abortreason puts into words why a transaction's remote calls have aborted. It is apart from synccall so that the
// bundle pool can explain an agreed step without the search for plans. No I/O.
package abortreason

import (
	"strings"
	"unicode"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Reason is what is known of an abort's cause.
type Reason struct {
	// Text is empty if Data says it all.
	Text string
	// Data is what a contract or the router reverted with.
	Data []byte
	// Advice, unless it is empty, replaces the advice in the router's error.
	Advice string
}

// Recorded is the reason that a step of the ledger names.
func Recorded(r *sequence.Reason) Reason {
	text := strings.Map(func(c rune) rune { // any leader can write it, and terminals show it
		if !unicode.IsPrint(c) {
			return unicode.ReplacementChar
		}
		return c
	}, r.Text)
	return Reason{Text: text, Data: r.Data}
}

// Explain says it in one line. revertReason reads the errors that are not the routers'.
func (r Reason) Explain(revertReason func([]byte) string) string {
	if r.Text != "" && len(r.Data) == 0 {
		return r.Text
	}
	reason, known := intent.Explain(r.Data)
	if !known {
		reason = "reverted: " + revertReason(r.Data)
	}
	if cause, _, ok := strings.Cut(reason, ": raise "); ok && r.Advice != "" {
		reason = cause + "; " + r.Advice
	}
	if r.Text != "" {
		return r.Text + "; " + reason
	}
	return reason
}
