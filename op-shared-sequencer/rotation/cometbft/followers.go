package cometbft

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
)

// FollowerPrefix marks a chain owner's follower in a list of peers: follower:<node ID>. One entry both admits the node
// and restricts it, so neither can be forgotten. It has no address, because the follower dials.
const FollowerPrefix = "follower:"

// splitFollowers takes the followers out of a list of peers.
func splitFollowers(all []string) (peers []string, followers map[p2p.ID]bool, _ error) {
	followers = map[p2p.ID]bool{}
	for _, p := range all {
		id, ok := strings.CutPrefix(p, FollowerPrefix)
		switch {
		case !ok:
			peers = append(peers, p)
		case len(id) != 2*p2p.IDByteLength || strings.Trim(id, "0123456789abcdef") != "":
			return nil, nil, fmt.Errorf("consensus: peer %.100q must be %snodeID, with a node ID of 40 hex digits", p, FollowerPrefix)
		default:
			followers[p2p.ID(id)] = true
		}
	}
	return peers, followers, nil
}

func (l *peerList) isFollower(id p2p.ID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.followers[id]
}

// trusted says whether a peer may see what waits to be ordered. A follower that was just taken off the list is still
// connected, and may not.
func (r *Rotation) trusted(id p2p.ID) bool {
	return !r.app.peers.isFollower(id) && (r.cfg.Public || r.app.peers.get(id) != "")
}

// confidential says whether an envelope tells of bundles that wait.
func confidential(e p2p.Envelope) bool {
	msgs, _ := unpack(e)
	return slices.ContainsFunc(msgs, func(msg []byte) bool {
		return slices.Contains([]byte{kindBundle, kindCancel, kindEnvelope, kindSubmission}, msg[0])
	})
}

// SendThrottle sends a follower's throttle to its peers, which do not pass it on.
func (r *Rotation) SendThrottle(data []byte) {
	r.gossip.flood(r.gossip.pack(append([]byte{kindThrottle}, data...)), "")
}

// takeThrottle listens only to followers: in a set whose operators have the chains' keys, each of them could sign one.
func (r *Rotation) takeThrottle(from p2p.ID, data []byte) error {
	if r.cfg.OnThrottle == nil || !r.app.peers.isFollower(from) {
		return nil
	}
	return r.cfg.OnThrottle(string(from), data)
}

// Lag returns by how many heights the set is ahead of this node, as far as its peers tell.
func (r *Rotation) Lag() uint64 {
	n := r.node.Load()
	if n == nil {
		return 0
	}
	s := r.app.current()
	var claims []claim
	total := uint64(0)
	peers := n.Switch().Peers().Copy()
	for _, o := range s.set.Operators() {
		c := claim{power: o.Power}
		for _, p := range peers {
			operator, _ := r.app.presence.operatorOf(p.ID())
			state, ok := p.Get(types.PeerStateKey).(interface{ GetHeight() int64 })
			if ok && operator == o.Address {
				c.height = max(c.height, uint64(max(0, state.GetHeight()-1))) // it is at work on the next one
			}
		}
		claims = append(claims, c)
		total += o.Power
	}
	return max(reached(claims, total), s.height) - s.height
}

// claim is the height that an operator says it has committed.
type claim struct{ height, power uint64 }

// reached returns the highest height that more than a third of the power claim, and so an honest operator.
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
