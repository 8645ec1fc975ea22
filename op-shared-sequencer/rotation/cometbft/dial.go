package cometbft

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"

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

// peerList has the nodes that this one connects to, and that may connect to it.
type peerList struct {
	self p2p.ID

	mu    sync.Mutex
	addr  map[p2p.ID]string
	seats map[p2p.ID]string // from the registry; addr overrides it
	// followers may connect too, and are not dialed.
	followers map[p2p.ID]bool
}

// setSeats replaces the nodes that the registry names. Anybody can name any node, so operators with power go first.
func (l *peerList) setSeats(set *operators.Set) {
	seats := map[p2p.ID]string{}
	for _, seat := range set.Seats() {
		id, addr, err := splitPeer(seat.Node)
		if _, seated := set.Operator(seat.Address); err == nil && id != l.self && (seated || seats[id] == "") {
			seats[id] = addr
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seats = seats
}

// set replaces the list. It skips this node, so that all operators can use the same list.
func (l *peerList) set(peers []string) error {
	peers, followers, err := splitFollowers(peers)
	if err != nil {
		return err
	}
	next := &peerList{addr: map[p2p.ID]string{}}
	for _, p := range peers {
		if err := next.add(p); err != nil {
			return err
		}
	}
	delete(next.addr, l.self)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addr = next.addr
	l.followers = followers
	return nil
}

func (l *peerList) add(peer string) error {
	id, addr, err := splitPeer(peer)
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

func (l *peerList) has(id string) bool { return l.get(p2p.ID(id)) != "" || l.isFollower(p2p.ID(id)) }

func (l *peerList) get(id p2p.ID) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return cmp.Or(l.addr[id], l.seats[id])
}

func (l *peerList) all() map[p2p.ID]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[p2p.ID]string{}
	maps.Copy(all, l.seats)
	maps.Copy(all, l.addr)
	return all
}

// SetPeers replaces Config.Peers while the node runs. Nodes that are no longer named are disconnected, unless
// the node is Public. Connections to the others stay. After an error nothing has changed.
func (r *Rotation) SetPeers(peers []string) error { return r.app.peers.set(peers) }

// dialAll keeps the connections in line with the list of peers, until ctx ends. It polls, which also
// catches a node that was removed in the middle of its handshake.
func (r *Rotation) dialAll(ctx context.Context, sw p2p.Switcher) {
	var all sync.WaitGroup
	defer all.Wait()
	dialers := map[p2p.ID]context.CancelFunc{}
	for wait := time.Duration(0); r.cfg.Clock.SleepCtx(ctx, wait) == nil; wait = dialEvery {
		listed := r.app.peers.all()
		for id := range listed {
			if dialers[id] == nil {
				dialCtx, stop := context.WithCancel(ctx)
				dialers[id] = stop
				all.Go(func() { r.dial(dialCtx, sw, id) })
			}
		}
		for id, stop := range dialers {
			if listed[id] == "" {
				stop()
				delete(dialers, id)
			}
		}
		for _, p := range sw.Peers().Copy() {
			if !r.cfg.Public && !r.app.peers.has(string(p.ID())) {
				sw.StopPeerGracefully(p)
			}
		}
	}
}

// dial keeps a connection to one peer. Each try resolves the host name again.
func (r *Rotation) dial(ctx context.Context, sw p2p.Switcher, id p2p.ID) {
	wait, interval := time.Duration(0), dialEvery
	if id < r.nodeKey.ID() {
		wait, interval = dialLater, dialLater
	}
	for ; r.cfg.Clock.SleepCtx(ctx, wait) == nil; wait = interval {
		if sw.Peers().Has(id) {
			continue
		}
		addr, err := p2p.NewNetAddressString(p2p.IDAddressString(id, r.app.peers.get(id)))
		if err == nil {
			err = sw.DialPeerWithAddress(addr)
		}
		if err != nil && ctx.Err() == nil {
			r.cfg.Log.Debug("Peer cannot be reached", "peer", id, "err", err)
		}
	}
}
