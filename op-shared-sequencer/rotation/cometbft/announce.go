package cometbft

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/governance"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func (a *app) announcement() protocol.Announcement {
	params := a.current().Set.Params()
	own := protocol.Announcement{Newest: protocol.Highest(), Program: a.cfg.Program, Settings: a.cfg.Settings, InForce: params.InForce()}
	if a.cfg.LimitAnnouncement == nil {
		return own
	}
	return a.cfg.LimitAnnouncement(own, max(params.Version, protocol.V1))
}

func (a *app) announcements() governance.Announcements {
	all := governance.Announcements{}
	if a.cfg.Operator != nil {
		all[a.keys.Operator] = a.announcement()
	}
	a.presence.Announcements(a.gossip.Peers(), all)
	return all
}

// Amendment is a change of the parameters that waits.
type Amendment struct {
	operators.Proposal
	// Unapproved and Unready are the operators that a new version waits for: for their approval, and for their program.
	Unapproved, Unready []operators.Operator
}

// Protocol says which rules a set follows, and what its operators run.
type Protocol struct {
	Params   protocol.Params
	Revision uint64
	// Operators are those that are connected, and this one. Ascending by address.
	Operators  []Announced
	Amendments []Amendment
}

// Announced is an operator with its announcement. That of a release before protocol version 2 has only Newest.
type Announced struct {
	operators.Operator
	protocol.Announcement
}

// Protocol returns the state of the protocol.
func (r *Rotation) Protocol() Protocol {
	set, heard := r.app.current().Set, r.app.announcements()
	p := Protocol{Params: set.Params(), Revision: set.Revision()}
	for _, a := range r.app.governance.Amendments(set, heard) {
		p.Amendments = append(p.Amendments, Amendment{a.Proposal, a.Unapproved, a.Unready})
	}
	for _, o := range set.Operators() {
		if a, ok := heard[o.Address]; ok {
			p.Operators = append(p.Operators, Announced{o, a})
		}
	}
	return p
}

// Lacking names the nodes that do not announce a setting, and the operators that are not connected.
func (r *Rotation) Lacking(setting string) (names []string) {
	heard := r.app.announcements()
	for _, o := range r.app.current().Set.Operators() {
		if _, has := heard[o.Address].Settings.Get(setting); !has {
			names = append(names, o.Name)
		}
	}
	for _, peer := range r.app.gossip.Peers() {
		a, announced := gossip.AnnouncementOf(peer)
		if _, has := a.Settings.Get(setting); announced && !has {
			names = append(names, fmt.Sprintf("peer %s (%s)", peer.ID(), a.Program))
		}
	}
	return names
}
