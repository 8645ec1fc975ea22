package gossip

import (
	"fmt"
	"maps"
	"math"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"
	"golang.org/x/time/rate"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// What a node knows of an operator from a connection, it learns across sentries from heartbeats. Only nodes outside the
// set pass them on, so operators that are all connected to each other send none.

// heartbeat is signed by the node key, for which the greeting vouches. So it takes no call of a remote signer.
type heartbeat struct {
	Body struct {
		NodeKey      [ed25519.PubKeySize]byte
		Greeting     []byte
		Time         uint64 // Unix milliseconds
		Height       uint64 // committed
		Announcement []byte
	}
	Signature []byte
}

func (h *heartbeat) digest(set common.Hash) []byte {
	body, _ := rlp.EncodeToBytes(&h.Body) // numbers and bytes only
	return crypto.Keccak256([]byte("op-shared-sequencer/heartbeat/1"), set[:], body)
}

// heard is an operator's newest heartbeat.
type heard struct {
	at           time.Time
	height       uint64
	announcement protocol.Announcement
}

// Self is what a node puts into its heartbeats.
type Self struct {
	Node         *p2p.NodeKey
	Operator     common.Address
	Greeting     func() [][]byte
	Announcement func() protocol.Announcement
	State        func() (set *operators.Set, height uint64)
}

func (s *Self) member() bool {
	set, _ := s.State()
	_, ok := set.Operator(s.Operator)
	return ok
}

// HeartbeatRow is that of operators' signs of life across other nodes.
func (p *Presence) HeartbeatRow(self Self, peers *Peers) Row {
	return Row{
		Kind: Heartbeat, Public: true, Inline: true, Flooded: true, Repeated: true,
		Welcome: func() [][]byte { return p.ownBeat(&self) },
		To: func(id p2p.ID) bool {
			_, operator := p.OperatorOf(id)
			return !self.member() || !operator && !peers.IsFollower(id)
		},
		Handle: func(_ p2p.Peer, data []byte) error {
			set, _ := self.State()
			if err := p.takeBeat(data, set); err != nil || !self.member() {
				return err
			}
			return ErrKnown // not passed on
		},
	}
}

func (p *Presence) ownBeat(self *Self) [][]byte {
	greeting := self.Greeting()
	if len(greeting) == 0 || !self.member() {
		return nil
	}
	var h heartbeat
	copy(h.Body.NodeKey[:], self.Node.PubKey().Bytes())
	h.Body.Greeting, h.Body.Time, h.Body.Announcement = greeting[0], uint64(p.clock.Now().UnixMilli()), self.Announcement().Encode()
	_, h.Body.Height = self.State()
	h.Signature, _ = self.Node.PrivKey.Sign(h.digest(p.setID)) // Ed25519 cannot fail
	data, _ := rlp.EncodeToBytes(&h)
	return [][]byte{data}
}

func (p *Presence) takeBeat(data []byte, set *operators.Set) error {
	var h heartbeat
	if err := rlp.DecodeBytes(data, &h); err != nil {
		return fmt.Errorf("%w: heartbeat: %w", ErrGarbage, err)
	}
	at, node := time.UnixMilli(int64(h.Body.Time)), ed25519.PubKey(h.Body.NodeKey[:])
	if p.clock.Now().Sub(at).Abs() > silence {
		return fmt.Errorf("%w: a heartbeat of %s", ErrNotNow, at)
	}
	announcement, err := protocol.DecodeAnnouncement(h.Body.Announcement)
	if err != nil || h.Body.Height > math.MaxInt64 || !node.VerifySignature(h.digest(p.setID), h.Signature) {
		return fmt.Errorf("%w: a heartbeat that is malformed or forged", ErrGarbage)
	}
	operator, err := p.greeter(p2p.PubKeyToID(node), h.Body.Greeting, set)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if at.Sub(p.beats[operator].at) < repeatEvery/2 { // also bounds what an operator can have passed on
		return ErrKnown
	}
	p.beats[operator] = heard{at, h.Body.Height, *announcement}
	return nil
}

// beating says whether an operator has a fresh heartbeat. One from before its connection ended does not count, even if
// its clock is a little ahead: its process may be gone. The caller holds mu.
func (p *Presence) beating(operator common.Address) bool {
	at := p.beats[operator].at
	return p.clock.Now().Sub(at) <= silence && at.Sub(p.lastSigns[operator].at) > repeatEvery/2
}

// relayed returns the heartbeats that count.
func (p *Presence) relayed() map[common.Address]heard {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := maps.Clone(p.beats)
	maps.DeleteFunc(all, func(operator common.Address, _ heard) bool { return !p.beating(operator) })
	return all
}

// Reachable says whether an operator is connected, or heard across other nodes.
func (p *Presence) Reachable(operator common.Address) bool {
	if p.Connected(operator) {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.beating(operator)
}

// relayedKey names a follower's allowance, which keeps it from using up its sentry's limits at the operator.
const relayedKey = Name + ".relayed"

// ThrottleRows are those of batchers' limits. They count only from followers: in a set whose operators have the chains'
// keys, each of them could sign some. A sentry vouches to its operator for the follower. take may be nil.
func (g *Reactor) ThrottleRows(peers *Peers, take func(node string, data []byte) error) []Row {
	const idBytes = 2 * p2p.IDByteLength
	taken := func(node string, data []byte) error {
		if take == nil {
			return nil
		}
		if err := take(node, data); err != nil {
			return fmt.Errorf("%w: %w", ErrGarbage, err)
		}
		return nil
	}
	return []Row{{Kind: Throttle, Inline: true, Handle: func(from p2p.Peer, data []byte) error {
		if !peers.IsFollower(from.ID()) {
			return nil
		}
		allowance, ok := from.Get(relayedKey).(*rate.Limiter)
		if !ok {
			allowance = rate.NewLimiter(rate.Every(repeatEvery/operators.MaxChains), operators.MaxChains)
			from.Set(relayedKey, allowance)
		}
		err := taken(string(from.ID()), data)
		if err == nil && allowance.AllowN(g.cfg.Clock.Now(), 1) {
			g.flood(RelayedThrottle, append([]byte(from.ID()), data...), "")
		}
		return err
	}}, {Kind: RelayedThrottle, Inline: true, To: peers.IsPrivate, Handle: func(from p2p.Peer, data []byte) error {
		if peers.role(from.ID()) != SentryPrefix || len(data) < idBytes {
			return nil
		}
		return taken(string(data[:idBytes]), data[idBytes:])
	}}}
}
