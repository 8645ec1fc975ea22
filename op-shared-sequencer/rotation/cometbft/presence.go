package cometbft

import (
	"fmt"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// presence knows which operators are connected to this node. When a process ends, the kernel
// closes its connections at once. Then the others need not wait for its turn. Like every timeout,
// this changes only how long they wait, not what they agree on. An operator that has never been
// connected gets the usual time.
type presence struct {
	setID common.Hash
	clock clock.Clock
	lost  func() // called when an operator's last connection has ended

	mu          sync.Mutex
	operators   map[p2p.ID]common.Address // of the connected nodes
	connections map[common.Address]int    // 0: the operator was connected, and is gone
	lastSigns   map[common.Address]sign
}

// greetEvery is how often a node repeats its greeting. Without it, a connection over which nothing
// comes any more would end only after minutes.
const greetEvery = 2 * time.Second

// silence is how long an operator that repeats its greeting may be silent.
const silence = 4 * greetEvery

// sign is the newest sign of life of an operator that was connected.
type sign struct {
	at      time.Time
	repeats bool // it repeats its greeting; earlier versions do not
}

func newPresence(setID common.Hash, clk clock.Clock) *presence {
	return &presence{
		setID: setID, clock: clk, lost: func() {},
		operators: map[p2p.ID]common.Address{}, connections: map[common.Address]int{}, lastSigns: map[common.Address]sign{},
	}
}

// greetingDigest is what an operator signs to say that a node is its own.
func greetingDigest(setID common.Hash, node p2p.ID) common.Hash {
	return crypto.Keccak256Hash([]byte("op-shared-sequencer/node/1"), setID[:], []byte(node))
}

// greeted records which operator a node belongs to, by the signature in its greeting.
func (p *presence) greeted(peer p2p.Peer, signature []byte, set *operators.Set) error {
	digest := greetingDigest(p.setID, peer.ID())
	key, err := crypto.SigToPub(digest[:], signature)
	if err != nil {
		return fmt.Errorf("%w: greeting: %w", ErrGarbage, err)
	}
	operator := crypto.PubkeyToAddress(*key)
	if _, ok := set.Operator(operator); !ok {
		return fmt.Errorf("%w: greeting of %s, who is no operator", ErrNotNow, operator)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	// The connection of a peer that does not run has ended, and left was called already.
	if _, known := p.operators[peer.ID()]; known || !peer.IsRunning() {
		return nil
	}
	p.operators[peer.ID()] = operator
	p.connections[operator]++
	p.lastSigns[operator] = sign{at: p.clock.Now()}
	return nil
}

// greetedAgain records a sign of life, and returns whether the node's operator is known.
func (p *presence) greetedAgain(id p2p.ID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	operator, known := p.operators[id]
	if known {
		p.lastSigns[operator] = sign{at: p.clock.Now(), repeats: true}
	}
	return known
}

// operatorOf returns the operator of a connected node.
func (p *presence) operatorOf(id p2p.ID) (operator common.Address, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	operator, known = p.operators[id]
	return operator, known
}

// left records that a node's connection has ended.
func (p *presence) left(id p2p.ID) {
	p.mu.Lock()
	operator, ok := p.operators[id]
	delete(p.operators, id)
	gone := false
	if ok {
		p.connections[operator]--
		if gone = p.connections[operator] == 0; gone && !p.silent(operator) {
			p.lastSigns[operator] = sign{at: p.clock.Now()}
		}
	}
	p.mu.Unlock()
	if gone {
		p.lost()
	}
}

// gone says whether an operator was connected and is not any more.
func (p *presence) gone(operator common.Address) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	n, ok := p.connections[operator]
	return ok && n == 0
}

// connected says whether a node of the operator is connected, and not silent.
func (p *presence) connected(operator common.Address) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.connections[operator] > 0 && !p.silent(operator)
}

// lastSign returns when an operator gave its last sign of life, if it was connected and is gone or silent.
func (p *presence) lastSign(operator common.Address) (at time.Time, lost bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, ok := p.lastSigns[operator]
	return s.at, ok && (p.connections[operator] == 0 || p.silent(operator))
}

// silent says whether nothing comes over the operator's connections. The caller holds mu.
func (p *presence) silent(operator common.Address) bool {
	s := p.lastSigns[operator]
	return s.repeats && p.clock.Now().Sub(s.at) > silence
}
