package builder

import (
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// kind is all that a kind of step does. Package slots runs the steps' transactions and checks their messages, whatever
// the kind, and kindsOn decides whose room they use.
type kind struct {
	// build adds the leader's work at one of the kind's places.
	build func(p *passes, ctx context.Context) error
	// admit checks a piece of work before any step of its subblock runs, and leaves further checks with the Review. Pieces
	// come in their order.
	admit func(v *Review, ctx context.Context, w sequence.Work) error
	// report tells those who wait for such work what came of it in an agreed subblock. nil: it has only its receipts.
	report func(a *Agreed, counts *Counts)
}

var kinds = [...]kind{
	sequence.FillStep:   {build: (*passes).fill, admit: (*Review).admitPlain},
	sequence.RelayStep:  {build: (*passes).relay, admit: (*Review).admitPlain},
	sequence.BundleStep: {build: (*passes).run, admit: (*Review).admitBundle, report: (*Agreed).reportBundles},
}

// admitPlain is for transactions that have no rules but their chain's.
func (v *Review) admitPlain(_ context.Context, w sequence.Work) error { return v.checkMarks(w, false) }

// Admit checks what can be said without running the steps. It comes before the other methods.
func (v *Review) Admit(ctx context.Context) error {
	v.before = map[int]func(context.Context) error{}
	for w := range sequence.Works(v.Steps) {
		if err := kinds[w.Kind].admit(v, ctx, w); err != nil {
			return err
		}
	}
	return v.admitClosers()
}

// Report has each kind report its work.
func (a *Agreed) Report() (counts Counts) {
	for _, k := range kinds {
		if k.report != nil {
			k.report(a, &counts)
		}
	}
	return counts
}
