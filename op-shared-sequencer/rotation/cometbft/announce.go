package cometbft

import (
	"context"

	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft/internal/attest"
)

// announcements are those of the operators that are connected, and this one's.
type announcements map[common.Address]protocol.Announcement

// announcementKey names the value that a peer holds. So an announcement ends with its connection, and no node is
// taken for the program that it ran before a restart.
const announcementKey = gossipName + ".announcement"

func keepAnnouncement(from p2p.Peer, data []byte) error {
	a, err := protocol.DecodeAnnouncement(data)
	if err == nil {
		from.Set(announcementKey, *a)
	}
	return err
}

func (r *Rotation) announcement() protocol.Announcement {
	return protocol.Announcement{Newest: protocol.Newest, Program: r.cfg.Program, Settings: r.cfg.Settings, InForce: r.app.current().set.Params().InForce()}
}

func (r *Rotation) announcements() announcements {
	all := announcements{}
	if r.cfg.OperatorKey != nil {
		all[crypto.PubkeyToAddress(r.cfg.OperatorKey.PublicKey)] = r.announcement()
	}
	n := r.node.Load()
	if n == nil {
		return all
	}
	for _, p := range n.Switch().Peers().Copy() {
		operator, known := r.app.presence.operatorOf(p.ID())
		a, announced := p.Get(announcementKey).(protocol.Announcement)
		if !hasChannel(p, framedChannel) {
			a.Newest = protocol.V1
		} else if !announced {
			continue
		}
		// Of an operator's nodes, the oldest counts.
		if other, ok := all[operator]; known && (!ok || a.Newest < other.Newest) {
			all[operator] = a
		}
	}
	return all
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
	set, heard := r.app.current().set, r.announcements()
	p := Protocol{Params: set.Params(), Revision: set.Revision()}
	p.Amendments = r.app.amendments.list(set, set.Slot(), func() announcements { return heard })
	for _, o := range set.Operators() {
		if a, ok := heard[o.Address]; ok {
			p.Operators = append(p.Operators, Announced{o, a})
		}
	}
	return p
}

// Surveyed is a peer's announcement, or why there is none.
type Surveyed struct {
	Peer     string // nodeID@host:port
	Operator common.Address
	protocol.Announcement
	Err error
}

// Survey asks running peers for their announcements, in the name of the stopped node of dir. It only reads dir.
func Survey(ctx context.Context, cfg FetchConfig, dir string) ([]Surveyed, error) {
	setDefault[clock.Clock](&cfg.Clock, clock.SystemClock)
	client, err := cfg.newClient(dir)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var out []Surveyed
	for _, said := range client.AskEach(ctx, attest.Question{Kind: askAnnouncement}) {
		s := Surveyed{Peer: said.Peer, Operator: said.Signer, Err: said.Err}
		if s.Err == nil {
			var a *protocol.Announcement
			if a, s.Err = protocol.DecodeAnnouncement(said.Content); s.Err == nil {
				s.Announcement = *a
			}
		}
		out = append(out, s)
	}
	return out, nil
}
