package gossip

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// What peers say of themselves is kept with their connections. So it ends with them, and no node is taken for the program that
// it ran before a restart.
const (
	announcementKey = Name + ".announcement"
	// directKey is where CometBFT's reactor looks whether a peer gets blocks from their leaders (cometbft-patches).
	directKey = "ConsensusReactor.direct"
)

// AnnouncementRow is that of the releases and settings that nodes run.
func AnnouncementRow(own func() protocol.Announcement) Row {
	return Row{
		Kind: Announcement, Public: true, Inline: true, Repeated: true,
		Welcome: func() [][]byte { return [][]byte{own().Encode()} },
		Handle: func(from p2p.Peer, data []byte) error {
			a, err := protocol.DecodeAnnouncement(data)
			if err != nil {
				return fmt.Errorf("%w: %w", ErrGarbage, err)
			}
			from.Set(announcementKey, *a)
			return nil
		},
	}
}

// AnnouncementOf returns what a peer has announced on its present connection.
func AnnouncementOf(peer p2p.Peer) (a protocol.Announcement, announced bool) {
	a, announced = peer.Get(announcementKey).(protocol.Announcement)
	return a, announced
}

// Announcements adds those of the peers' operators to all. Of an operator's nodes, the oldest counts.
func (p *Presence) Announcements(peers []p2p.Peer, all map[common.Address]protocol.Announcement) {
	for _, peer := range peers {
		operator, known := p.OperatorOf(peer.ID())
		a, announced := AnnouncementOf(peer)
		if !hasChannel(peer, framedChannel) {
			a.Newest = protocol.V1
		} else if !announced {
			continue
		}
		if other, ok := all[operator]; known && (!ok || a.Newest < other.Newest) {
			all[operator] = a
		}
	}
	for operator, h := range p.relayed() {
		if _, ok := all[operator]; !ok {
			all[operator] = h.announcement
		}
	}
}

// DirectRow is that of whether a node is connected to every leader that it waits for. Its peers then pass blocks on to it only
// when it asks.
func DirectRow(direct func() bool) Row {
	return Row{
		Kind: Direct, Public: true, Inline: true, Repeated: true,
		Welcome: func() [][]byte {
			if direct() {
				return [][]byte{{1}}
			}
			return [][]byte{{0}}
		},
		Handle: func(from p2p.Peer, data []byte) error {
			if len(data) != 1 || data[0] > 1 {
				return fmt.Errorf("%w: a message of kind %d has to be the byte 0 or 1", ErrGarbage, Direct)
			}
			from.Set(directKey, data[0] == 1)
			return nil
		},
	}
}

// Committed returns the heights that peers say they have committed.
func Committed(peers []p2p.Peer) map[p2p.ID]int64 {
	heights := map[p2p.ID]int64{}
	for _, peer := range peers {
		if state, ok := peer.Get(types.PeerStateKey).(interface{ GetHeight() int64 }); ok {
			heights[peer.ID()] = state.GetHeight() - 1 // it is at work on the next one
		}
	}
	return heights
}

// Reached returns the highest height that more than a third of a set's power claim, and so an honest operator. quorum says that
// more than two thirds have made a claim: then the dishonest ones cannot lower the result either.
func (p *Presence) Reached(heights map[p2p.ID]int64, set *operators.Set) (height uint64, quorum bool) {
	highest := map[common.Address]uint64{}
	for operator, h := range p.relayed() {
		highest[operator] = h.height
	}
	for id, h := range heights {
		if operator, known := p.OperatorOf(id); known {
			highest[operator] = max(highest[operator], uint64(max(0, h)))
		}
	}
	var claims []claim
	var power uint64
	for _, o := range set.Operators() {
		if h, ok := highest[o.Address]; ok {
			claims = append(claims, claim{h, o.Power})
			power += o.Power
		}
	}
	return reached(claims, set.TotalPower()), 3*power > 2*set.TotalPower()
}

// claim is the height that an operator says it has committed.
type claim struct{ height, power uint64 }

func reached(claims []claim, total uint64) uint64 {
	slices.SortFunc(claims, func(a, b claim) int { return cmp.Compare(b.height, a.height) })
	power := uint64(0)
	for _, c := range claims {
		power += c.power
		if 3*power > total {
			return c.height
		}
	}
	return 0
}
