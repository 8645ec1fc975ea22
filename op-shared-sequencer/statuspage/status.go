package statuspage

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// lasting is for how many polls in a row something has to be wrong to be a fault.
const lasting = 2

// poll reads the Source, and then updates the page. It does not hold mu while it reads: the Source may
// take long.
func (p *Page) poll() {
	st := p.source.Status()
	p.mu.Lock()
	var ask []common.Hash
	for _, b := range p.bundles {
		if !b.final {
			ask = append(ask, b.Hash)
		}
	}
	p.mu.Unlock()
	states := map[common.Hash]bundlepool.Status{}
	for _, h := range ask {
		if s, err := p.source.Bundle(h); err == nil {
			states[h] = s
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.updateStatus(st)
	for _, b := range p.bundles {
		s, ok := states[b.Hash]
		if !ok {
			continue
		}
		fate, reason := string(s.State), ""
		if s.Failure != nil {
			reason = public(s.Failure.Reason)
		}
		if s.State == bundlepool.Pending {
			fate = "postponed"
		}
		b.final = s.State.Final() && s.State != bundlepool.Safe // a safe one may still be undone
		if fate != b.Fate || reason != b.Reason {
			b.Fate, b.Reason, b.version = fate, reason, p.touch()
		}
	}
}

// updateStatus updates the sequencer's status. The caller holds mu.
func (p *Page) updateStatus(in Status) {
	p.updateTroubles(in.Troubles)
	p.noteStarted(&in)
	out := &status{Starting: p.starting(), Pending: in.Pending, Chains: []chain{}, Encryption: newEncryption(in.Encryption), Funds: newFunds(in.Funds), Ordering: in.Ordering}
	out.DependencySets = in.DependencySets
	out.Problems = publicProblems(in)
	for _, c := range in.Chains {
		out.Chains = append(out.Chains, chain{ID: c.Chain.String(), Reason: public(c.Reason.String())})
		p.unreadyPolls[c.Chain]++
		if c.Reason.Ready() {
			p.unreadyPolls[c.Chain] = 0
		}
		if n := p.unreadyPolls[c.Chain]; n == 0 || n >= lasting {
			p.setLasting(n > 0 && !p.starting(), fault{Kind: "leftOut", Level: warn, Text: fmt.Sprintf("Chain %s is paused: %s", c.Chain, public(c.Reason.String()))}, c.Chain.String())
		}
	}
	if a := in.Agreement; a != nil {
		out.Agreement = p.updateAgreement(a)
	}
	if p.status != nil {
		out.version = p.status.version
		if reflect.DeepEqual(p.status, out) {
			return
		}
	}
	p.status = out
	p.status.version = p.touch()
}

// newEncryption counts operators instead of parts. Those with the most come first: that is the worst case for a sender.
func newEncryption(in Encryption) encryption {
	out := encryption{Off: public(in.Off), Epoch: in.Epoch, Holders: len(in.Parts)}
	missing := in.Threshold
	for _, parts := range slices.Backward(slices.Sorted(slices.Values(in.Parts))) {
		if missing > 0 {
			out.Readers++
			missing -= parts
		}
	}
	return out
}

func publicProblems(in Status) []string {
	out := []string{}
	for _, text := range in.Problems {
		if i := slices.IndexFunc(in.Troubles, func(t trouble.Trouble) bool { return t.Text() == text }); i >= 0 {
			out = append(out, publicTrouble(in.Troubles[i]))
		} else {
			out = append(out, public(text))
		}
	}
	return out
}

func publicTrouble(t trouble.Trouble) string {
	if t.Kind == trouble.L1 || t.Kind == trouble.Endpoint || t.Kind == trouble.Beacon {
		// What ends with the endpoint's host, which is not public.
		host := t.What[strings.LastIndex(t.What, " ")+1:]
		t.Reason = strings.NewReplacer("endpoint "+host+" ", "endpoint (address) ", "API at "+host+" ", "API ").Replace(t.Reason)
		t.What = ""
	}
	return public(t.Text())
}

// updateTroubles has an open fault for each trouble.
func (p *Page) updateTroubles(now []trouble.Trouble) {
	const kind = "trouble"
	open := map[string]bool{}
	for _, t := range now {
		subject := string(t.Kind) + t.What
		open[kind+subject] = true
		text := publicTrouble(t)
		p.setLasting(true, fault{Kind: kind, Level: bad, Text: strings.ToUpper(text[:1]) + text[1:]}, subject)
	}
	for _, f := range p.faults {
		if f.Kind == kind && f.Open && !open[f.key] {
			p.setLasting(false, fault{Kind: kind}, strings.TrimPrefix(f.key, kind))
		}
	}
}

// updateAgreement updates the faults about operators, and returns the agreement as the page receives it.
func (p *Page) updateAgreement(a *Agreement) *agreement {
	out := &agreement{Self: a.Self, Syncing: a.Syncing, Operators: []operator{}, Next: []turn{}}
	for _, t := range a.Next {
		out.Next = append(out.Next, turn{t.Height, t.Leader})
	}
	for _, o := range a.Operators {
		p.names[o.Address] = o.Name
		absence := o.absence()
		here := absence == ""
		out.Operators = append(out.Operators, operator{
			Name: o.Name, Address: o.Address, Power: o.Power, Online: here, Silent: o.Online && o.Silent, Missed: o.Missed, Shortened: o.Shortened,
		})
		out.Power += o.Power
		p.awayPolls[o.Address]++
		if here {
			p.awayPolls[o.Address] = 0
			out.Online += o.Power
		}
		if n := p.awayPolls[o.Address]; n == 0 || n >= lasting {
			p.setLasting(n > 0 && !p.starting(), fault{Kind: "offline", Level: warn, Operator: &o.Address, Text: o.Name + " " + absence}, o.Address.Hex())
		}
	}
	out.Quorum = 3*out.Online > 2*out.Power && !a.Lost
	p.setLasting(!out.Quorum && !p.starting() && a.Self != (common.Address{}), fault{
		Kind: "quorum", Level: bad,
		Text: fmt.Sprintf("The set is halted: %d of %d voting power is online, and a quorum needs more than two thirds", out.Online, out.Power),
	}, "")
	return out
}
