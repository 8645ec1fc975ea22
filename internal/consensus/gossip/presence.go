package gossip

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Presence knows which operators are connected to this node. When a process ends, the kernel
// closes its connections at once. Then the others need not wait for its turn. Like every timeout,
// this changes only how long they wait, not what they agree on. An operator that has never been
// connected gets the usual time.
type Presence struct {
	setID common.Hash
	clock clock.Clock
	lost  func()

	mu          sync.Mutex
	operators   map[p2p.ID]common.Address // of the connected nodes
	connections map[common.Address]int    // 0: the operator was connected, and is gone
	lastSigns   map[common.Address]sign
	beats       map[common.Address]heard // see sentries.go
}

// silence is how long an operator that repeats its greeting may be silent.
const silence = 4 * repeatEvery

// sign is the newest sign of life of an operator that was connected.
type sign struct {
	at      time.Time
	repeats bool // it repeats its greeting; earlier versions do not
}

// NewPresence makes a Presence that calls lost when an operator's last connection has ended.
func NewPresence(setID common.Hash, clk clock.Clock, lost func()) *Presence {
	return &Presence{
		setID: setID, clock: clk, lost: lost, beats: map[common.Address]heard{},
		operators: map[p2p.ID]common.Address{}, connections: map[common.Address]int{}, lastSigns: map[common.Address]sign{},
	}
}

// GreetingDigest is what an operator signs to say that a node is its own.
func GreetingDigest(setID common.Hash, node p2p.ID) common.Hash {
	return crypto.Keccak256Hash(GreetingMessage(setID, node))
}

// GreetingMessage is what GreetingDigest hashes.
func GreetingMessage(setID common.Hash, node p2p.ID) []byte {
	return slices.Concat([]byte("op-shared-sequencer/node/1"), setID[:], []byte(node))
}

// Row is that of greetings: a signature that says which operator a node belongs to. own returns this node's, if any. known receives
// the peers whose operators are in the set.
func (p *Presence) Row(own func() [][]byte, set func() *operators.Set, known func(peer p2p.Peer, operator common.Address)) Row {
	return Row{
		Kind: Greeting, Public: true, MaxBytes: crypto.SignatureLength, Welcome: own, Repeated: true,
		// A sign of life counts at once, whatever the limits and the queue are.
		Urgent: func(from p2p.Peer, _ []byte) (bool, error) { return p.greetedAgain(from.ID()), nil },
		Handle: func(from p2p.Peer, signature []byte) error {
			err := p.greeted(from, signature, set())
			if operator, ok := p.OperatorOf(from.ID()); ok {
				known(from, operator)
			}
			return err
		},
	}
}

// greeter returns the operator who says that a node is its own.
func (p *Presence) greeter(node p2p.ID, signature []byte, set *operators.Set) (operator common.Address, _ error) {
	key, err := crypto.SigToPub(GreetingDigest(p.setID, node).Bytes(), signature)
	if err != nil {
		return operator, fmt.Errorf("%w: greeting: %w", ErrGarbage, err)
	}
	operator = crypto.PubkeyToAddress(*key)
	if _, ok := set.Operator(operator); !ok {
		return operator, fmt.Errorf("%w: greeting of %s, who is no operator", ErrNotNow, operator)
	}
	return operator, nil
}

// greeted records which operator a node belongs to, by the signature in its greeting.
func (p *Presence) greeted(peer p2p.Peer, signature []byte, set *operators.Set) error {
	operator, err := p.greeter(peer.ID(), signature, set)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	// The connection of a peer that does not run has ended, and Left was called already.
	if _, known := p.operators[peer.ID()]; known || !peer.IsRunning() {
		return nil
	}
	p.operators[peer.ID()] = operator
	p.connections[operator]++
	p.lastSigns[operator] = sign{at: p.clock.Now()}
	return nil
}

// greetedAgain records a sign of life, and returns whether the node's operator is known.
func (p *Presence) greetedAgain(id p2p.ID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	operator, known := p.operators[id]
	if known {
		p.lastSigns[operator] = sign{at: p.clock.Now(), repeats: true}
	}
	return known
}

// OperatorOf returns the operator of a connected node.
func (p *Presence) OperatorOf(id p2p.ID) (operator common.Address, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	operator, known = p.operators[id]
	return operator, known
}

// Left records that a node's connection has ended.
func (p *Presence) Left(id p2p.ID) {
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

// Gone says whether an operator was connected and is not any more.
func (p *Presence) Gone(operator common.Address) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	n, ok := p.connections[operator]
	return ok && n == 0 && !p.beating(operator)
}

// Connected says whether a node of the operator is connected, and not silent.
func (p *Presence) Connected(operator common.Address) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.connections[operator] > 0 && !p.silent(operator)
}

// LastSign returns when an operator gave its last sign of life, if it was connected and is gone or silent.
func (p *Presence) LastSign(operator common.Address) (at time.Time, lost bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, ok := p.lastSigns[operator]
	return s.at, ok && !p.beating(operator) && (p.connections[operator] == 0 || p.silent(operator))
}

// silent says whether nothing comes over the operator's connections. The caller holds mu.
func (p *Presence) silent(operator common.Address) bool {
	s := p.lastSigns[operator]
	return s.repeats && p.clock.Now().Sub(s.at) > silence
}
