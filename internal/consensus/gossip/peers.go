package gossip

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// maxPeers is how many peers a node may be given.
const maxPeers = 4 * operators.MaxOperators

const (
	dialEvery = 500 * time.Millisecond
	// dialLater is the interval of the node with the higher ID. When two nodes dial each other at the
	// same time, each refuses the other's connection, and none is left.
	dialLater = 3 * dialEvery
)

// Peers has the nodes that this one connects to, and that may connect to it.
type Peers struct {
	self   p2p.ID
	public bool

	mu     sync.Mutex
	addr   map[p2p.ID]string
	seats  map[p2p.ID]string // from the registry; addr overrides it
	roles  map[p2p.ID]string // these may connect also without an address
	hidden bool              // it has sentries, and ignores seats
}

// NewPeers makes the empty list of a node. A public one admits all nodes.
func NewPeers(self p2p.ID, public bool) *Peers { return &Peers{self: self, public: public} }

// Prefixes give a role to an entry in a list of peers.
const (
	// FollowerPrefix marks a chain owner's follower. It has no address.
	FollowerPrefix = "follower:"
	// SentryPrefix marks a sentry of this node, which then keeps away from the nodes that the registry names.
	SentryPrefix = "sentry:"
	// PrivatePrefix marks the operator whose sentry this node is. It has no address.
	PrivatePrefix = "private:"
)

// CutRole splits an entry into its prefix, if it has one, and the rest.
func CutRole(entry string) (role, rest string) {
	for _, role := range []string{FollowerPrefix, SentryPrefix, PrivatePrefix} {
		if rest, ok := strings.CutPrefix(entry, role); ok {
			return role, rest
		}
	}
	return "", entry
}

// splitRoles returns the entries that have an address, and the prefixes by node.
func splitRoles(all []string) (peers []string, roles map[p2p.ID]string, _ error) {
	roles = map[p2p.ID]string{}
	for _, p := range all {
		role, id := CutRole(p)
		if role == "" || role == SentryPrefix {
			peers = append(peers, id)
			id, _, _ = strings.Cut(id, "@")
		} else if len(id) != 2*p2p.IDByteLength || strings.Trim(id, "0123456789abcdef") != "" {
			return nil, nil, fmt.Errorf("consensus: peer %.100q must be %snodeID, with a node ID of 40 hex digits", p, role)
		}
		if role != "" {
			roles[p2p.ID(id)] = role
		}
	}
	return peers, roles, nil
}

func (l *Peers) role(id p2p.ID) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.roles[id]
}

// IsPrivate says whether this node is the sentry of another.
func (l *Peers) IsPrivate(id p2p.ID) bool { return l.role(id) == PrivatePrefix }

// Expected counts the nodes that should be connected, without followers.
func (l *Peers) Expected() int {
	all := l.All()
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, role := range l.roles {
		if role == PrivatePrefix {
			all[id] = ""
		}
	}
	return len(all)
}

// IsFollower says whether a node is listed as one.
func (l *Peers) IsFollower(id p2p.ID) bool { return l.role(id) == FollowerPrefix }

// Followers returns how many are listed.
func (l *Peers) Followers() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, role := range l.roles {
		if role == FollowerPrefix {
			n++
		}
	}
	return n
}

// CheckPeers says what is wrong with the form of a list.
func CheckPeers(all []string) error {
	peers, _, err := splitRoles(all)
	for _, p := range peers {
		if _, _, err := SplitPeer(p); err != nil {
			return err
		}
	}
	return err
}

// SplitPeer splits nodeID@host:port.
func SplitPeer(peer string) (p2p.ID, string, error) {
	id, addr, ok := strings.Cut(peer, "@")
	validID := len(id) == 2*p2p.IDByteLength && strings.ToLower(id) == id
	if _, _, err := net.SplitHostPort(addr); !ok || err != nil || !validID {
		return "", "", fmt.Errorf("consensus: peer %.100q must be nodeID@host:port, with a node ID of 40 hex digits", peer)
	}
	return p2p.ID(id), addr, nil
}

// Trusted says whether a peer may see what waits to be ordered. A follower that was just taken off the list is still
// connected, and may not.
func (l *Peers) Trusted(id p2p.ID) bool {
	return !l.IsFollower(id) && (l.public || l.get(id) != "" || l.IsPrivate(id))
}

// SetSeats replaces the nodes that the registry names. Anybody can name any node, so operators with power go first.
func (l *Peers) SetSeats(set *operators.Set) {
	seats := map[p2p.ID]string{}
	for _, seat := range set.Seats() {
		id, addr, err := SplitPeer(seat.Node)
		isPeer := err == nil && id != l.self
		if _, seated := set.Operator(seat.Address); isPeer && (seated || seats[id] == "") {
			seats[id] = addr
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seats = seats
}

// Set replaces the list. It skips this node, so that all operators can use the same list.
func (l *Peers) Set(peers []string) error {
	peers, roles, err := splitRoles(peers)
	if err != nil {
		return err
	}
	next := &Peers{addr: map[p2p.ID]string{}}
	for _, p := range peers {
		if err := next.Add(p); err != nil {
			return err
		}
	}
	delete(next.addr, l.self)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addr = next.addr
	l.roles, l.hidden = roles, slices.Contains(slices.Collect(maps.Values(roles)), SentryPrefix)
	return nil
}

// Add lists a node, given as nodeID@host:port.
func (l *Peers) Add(peer string) error {
	id, addr, err := SplitPeer(peer)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.addr[id]; ok {
		return fmt.Errorf("consensus: peer %s is there already", id)
	}
	if len(l.addr) == maxPeers {
		return fmt.Errorf("consensus: peer %s is one too many, at most %d", id, maxPeers)
	}
	l.addr[id] = addr
	return nil
}

// Admits says whether a node may connect.
func (l *Peers) Admits(id p2p.ID) bool { return l.public || l.get(id) != "" || l.role(id) != "" }

func (l *Peers) get(id p2p.ID) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hidden {
		return l.addr[id]
	}
	return cmp.Or(l.addr[id], l.seats[id])
}

// All returns the addresses of the nodes that are dialed.
func (l *Peers) All() map[p2p.ID]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[p2p.ID]string{}
	if !l.hidden {
		maps.Copy(all, l.seats)
	}
	maps.Copy(all, l.addr)
	return all
}

// Dial keeps the connections in line with the list of peers, until ctx ends. It polls, which also
// catches a node that was removed in the middle of its handshake.
func (l *Peers) Dial(ctx context.Context, sw p2p.Switcher, clk clock.Clock, logger log.Logger) {
	var all sync.WaitGroup
	defer all.Wait()
	dialers := map[p2p.ID]context.CancelFunc{}
	for wait := time.Duration(0); clk.SleepCtx(ctx, wait) == nil; wait = dialEvery {
		listed := l.All()
		for id := range listed {
			if dialers[id] == nil {
				dialCtx, stop := context.WithCancel(ctx)
				dialers[id] = stop
				all.Go(func() { l.dial(dialCtx, sw, id, clk, logger) })
			}
		}
		for id, stop := range dialers {
			if listed[id] == "" {
				stop()
				delete(dialers, id)
			}
		}
		for _, p := range sw.Peers().Copy() {
			if !l.Admits(p.ID()) {
				sw.StopPeerGracefully(p)
			}
		}
	}
}

// dial keeps a connection to one peer. Each try resolves the host name again.
func (l *Peers) dial(ctx context.Context, sw p2p.Switcher, id p2p.ID, clk clock.Clock, logger log.Logger) {
	wait, interval := time.Duration(0), dialEvery
	if id < l.self {
		wait, interval = dialLater, dialLater
	}
	for ; clk.SleepCtx(ctx, wait) == nil; wait = interval {
		if sw.Peers().Has(id) {
			continue
		}
		addr, err := p2p.NewNetAddressString(p2p.IDAddressString(id, l.get(id)))
		if err == nil {
			err = sw.DialPeerWithAddress(addr)
		}
		if err != nil && ctx.Err() == nil {
			logger.Debug("Peer cannot be reached", "peer", id, "err", err)
		}
	}
}
