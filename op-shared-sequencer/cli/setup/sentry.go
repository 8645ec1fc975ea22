package setup

import (
	"fmt"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

func (p *Plan) isSentry() bool { return p.Set != nil && p.Set.Sentry }

// hidden says whether this is an operator behind sentries.
func (p *Plan) hidden() bool { return p.Set != nil && len(p.Set.Behind) > 0 }

// leads says whether this is an operator, alone or in a set.
func (p *Plan) leads() bool { return !p.follows() && !p.isSentry() }

func (r *run) readSentries() error {
	if !r.hidden() {
		return nil
	}
	for i, path := range r.Set.Behind {
		sentry, err := card.Read(path)
		if err == nil && (sentry.IsOperator() || sentry.IsFollower()) {
			err = fmt.Errorf("%s is no sentry's card: expected one of init --sentry", path)
		}
		if err == nil {
			err = r.files.copy(fmt.Sprintf(sentryFile, i+1), path, false)
		}
		if err != nil {
			return fmt.Errorf("--behind: %w", err)
		}
		r.sentries = append(r.sentries, sentry)
	}
	return nil
}

// hideCard has others connect to the sentries.
func (r *run) hideCard(node string) {
	r.card.Peer, r.card.Enodes, r.card.Behind = r.sentries[0].Peer, r.sentries[0].Enodes, &card.Behind{Node: node}
	for _, s := range r.sentries {
		r.card.Behind.Sentries = append(r.card.Behind.Sentries, s.Peer)
	}
}

// neighbours are the nodes whose clients share mempools with this one's.
func (r *run) neighbours() []*card.Card {
	if r.hidden() {
		return r.sentries
	}
	return slices.DeleteFunc(slices.Clone(r.peers), (*card.Card).IsFollower)
}

// peerEntries are the lines of the peers file.
func (r *run) peerEntries() (entries []string, _ error) {
	for _, s := range r.sentries {
		entries = append(entries, cometbft.SentryPrefix+s.Peer)
	}
	if r.hidden() {
		return entries, nil
	}
	guarded := 0
	for _, c := range r.peers {
		for _, p := range c.Peers() {
			switch {
			case p == r.card.Peer && c.Behind != nil && r.isSentry():
				entries = append(entries, cometbft.PrivatePrefix+c.Behind.Node)
				guarded++
			case p != r.card.Peer && !slices.Contains(entries, p) && (!c.IsFollower() || !r.follows()):
				entries = append(entries, p)
			}
		}
	}
	if r.isSentry() && !r.exchanging() && guarded != 1 {
		return nil, fmt.Errorf("--sentry: %d cards name this sentry: expected one, of the operator that has run init --behind %s", guarded, r.config(card.File))
	}
	return entries, nil
}
