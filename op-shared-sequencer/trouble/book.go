// Package trouble is for what goes wrong over and over. A Book knows what is wrong at the moment, for the status
// and for alerts. A log with Once has the same trouble once, with its count.
package trouble

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"syscall"
	"time"
)

// Kind of what is in trouble.
type Kind string

const (
	Disk Kind = "disk" // this operator cannot write something
	L1   Kind = "l1"   // L1 does not answer, is behind, or its head stands still
	// SecondClient: the second client of a chain does not judge its blocks, or calls one invalid.
	SecondClient Kind = "second_client"
	// Behind: this operator cannot catch up without a snapshot.
	Behind Kind = "behind"
	// Upgrade: this operator would leave a chain at an upgrade of the chain or of L1.
	Upgrade Kind = "upgrade"
	// External: this operator cannot follow a chain that somebody else sequences, and so refuses its messages.
	External Kind = "external"
	// Registry: this operator cannot read the set's registry on L1, and so votes for none of its entries.
	Registry Kind = "registry"
	// Signing: this operator's keys are in use elsewhere, or were, so it signs nothing.
	Signing Kind = "signing"
	// Endpoint: one of several endpoints of L1 or of its beacon API fails, and another one serves.
	Endpoint Kind = "endpoint"
	// Beacon: L1's beacon API does not serve blobs.
	Beacon Kind = "beacon"
	// Derivation: a chain is not derived from L1, so its safe head stands still here.
	Derivation Kind = "derivation"
	// Relay: a message has waited long for its relay.
	Relay Kind = "relay"
	// Relayer: the relayer cannot pay for relays on a chain.
	Relayer Kind = "relayer"
	// Origins: the chains have different L1 origins, so bundles over them wait.
	Origins Kind = "origins"
	// Clock: the machine's clock has jumped, or contradicts L1 or the chains.
	Clock Kind = "clock"
	// SlowChain: the client of a chain is too slow for the other chains to wait for.
	SlowChain Kind = "slow_chain"
	// Signer: the remote signer of a key does not sign.
	Signer Kind = "signer"
	// ChainAhead: L1 has blocks of a chain whose timestamps are in the future, so the chain pauses until then.
	ChainAhead Kind = "chain_ahead"
	// Gateway: the client behind a chain's gateway does not answer.
	Gateway Kind = "gateway"
	// Certificate: the TLS certificate expires soon, or its renewal cannot be read.
	Certificate Kind = "certificate"
	// Verifier: the verifier of messages has found one of its stores damaged, or cannot go on.
	Verifier Kind = "verifier"
	// HandOver: a solo operator with the settings of a set does not sequence until its peers have answered.
	HandOver Kind = "hand_over"
	// Overload: this node refuses some of its users' requests, so that blocks stay on time.
	Overload Kind = "overload"
)

// Kinds are all there are. Each has an alert.
func Kinds() []Kind {
	return []Kind{
		Disk, L1, SecondClient, Behind, Upgrade, External, Registry, Signing, Endpoint, Beacon, Derivation, Relay, Relayer, Origins, Clock, SlowChain, Signer,
		ChainAhead, Gateway, Certificate, Verifier, HandOver, Overload,
	}
}

// noAnswer is the reason that Answered gives.
const noAnswer = "it does not answer"

// BehindAdvice is the reason of a trouble of the kind Behind.
const BehindAdvice = "its peers have pruned the heights that it needs. Stop op-node, run `op-shared-sequencer snapshot fetch`, and start op-node"

// SigningAdvice ends the reason of a trouble of the kind Signing.
const SigningAdvice = "Make sure that no other process has its keys, let this node catch up, and then restart op-node"

// Trouble is what is wrong at the moment.
type Trouble struct {
	Kind Kind
	// What is in trouble: what cannot be written, which L1, or the chain of the second client.
	What string
	// Reason is for everybody to read: it names neither files nor addresses.
	Reason string
	Since  time.Time
	Times  uint64 // that it failed since
}

// Text is a sentence about it, for people. It stays the same while the trouble does.
func (t *Trouble) Text() string {
	since := t.Since.UTC().Format("2006-01-02 15:04:05 UTC")
	switch {
	case t.Kind == Disk:
		return fmt.Sprintf("this operator cannot write to its disk (%s) since %s: %s", t.What, since, t.Reason)
	case t.Kind == SecondClient:
		return fmt.Sprintf("the second client of chain %s %s since %s", t.What, t.Reason, since)
	case t.Kind == Behind:
		return "this operator is too far behind: " + t.Reason
	case t.Kind == Signing:
		return "this operator signs nothing: " + t.Reason
	case t.Kind == External:
		return fmt.Sprintf("messages of chain %s are refused since %s: %s", t.What, since, t.Reason)
	case t.Kind == Registry:
		return fmt.Sprintf("the operator registry has been unreadable since %s: %s", since, t.Reason)
	case t.Kind == L1 && cmp.Or(t.Reason, noAnswer) == noAnswer:
		where := ""
		if t.What != "" {
			where = " at " + t.What
		}
		return fmt.Sprintf("L1%s does not answer since %s: deposits and safe heads wait", where, since)
	}
	return t.Reason // also for kinds that a newer op-node reports
}

// Book knows what is wrong at the moment. For concurrent use; it waits for nothing.
type Book struct {
	now func() time.Time

	mu   sync.Mutex
	open map[place]*Trouble
}

type place struct {
	kind Kind
	what string
}

// NewBook makes a Book in which nothing is wrong.
func NewBook(now func() time.Time) *Book { return &Book{now: now, open: map[place]*Trouble{}} }

// Report records what is wrong with something, as a sentence for people. Empty: nothing is. It returns whether the
// trouble has begun or ended.
func (b *Book) Report(kind Kind, what, text string) (changed bool) {
	if text == "" {
		return b.end(place{kind, what})
	}
	return b.note(place{kind, what}, text)
}

// Written records the result of writing something, and returns the error. One that is not the disk's
// changes nothing.
func (b *Book) Written(what string, err error) error {
	if err == nil {
		b.end(place{Disk, what})
	} else if no, ok := errors.AsType[syscall.Errno](err); ok {
		b.note(place{Disk, what}, no.Error())
	} else if errors.Is(err, io.ErrShortWrite) {
		b.note(place{Disk, what}, io.ErrShortWrite.Error())
	}
	return err
}

// Answered records whether an L1 answers. It returns whether that has changed.
func (b *Book) Answered(l1 string, answers bool) (changed bool) {
	if answers {
		return b.end(place{L1, l1})
	}
	return b.note(place{L1, l1}, noAnswer)
}

// Judged records why the second client of a chain does not judge its blocks, in a few words that follow its name. Empty: it
// does.
func (b *Book) Judged(chain, why string) { b.Report(SecondClient, chain, why) }

// FellBehind records whether this operator needs a snapshot.
func (b *Book) FellBehind(behind bool) {
	if behind {
		b.note(place{kind: Behind}, BehindAdvice)
	} else {
		b.end(place{kind: Behind})
	}
}

// Held records why this operator signs nothing until it is restarted.
func (b *Book) Held(why string) { b.note(place{kind: Signing}, why) }

// Foresaw records what a source says of upgrades that this operator is not ready for, as a sentence. Empty: nothing.
func (b *Book) Foresaw(source, text string) { b.Report(Upgrade, source, text) }

// Followed records why an external chain cannot be followed. Empty: it can.
func (b *Book) Followed(chain, why string) { b.Report(External, chain, why) }

// ReadRegistry records why the set's registry cannot be read. Empty: it can. It returns whether that has changed.
func (b *Book) ReadRegistry(why string) (changed bool) { return b.Report(Registry, "", why) }

func (b *Book) note(at place, reason string) (began bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.open[at]
	if t == nil {
		t, began = &Trouble{Kind: at.kind, What: at.what, Since: b.now()}, true
		b.open[at] = t
	}
	t.Reason = reason
	t.Times++
	return began
}

func (b *Book) end(at place) (ended bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, ended = b.open[at]
	delete(b.open, at)
	return ended
}

// Now is what is wrong, the oldest trouble first.
func (b *Book) Now() []Trouble {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := make([]Trouble, 0, len(b.open))
	for _, t := range b.open {
		out = append(out, *t)
	}
	slices.SortFunc(out, func(a, b Trouble) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.What, b.What))
	})
	return out
}
