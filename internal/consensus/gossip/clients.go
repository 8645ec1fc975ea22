package gossip

import (
	"fmt"
	"net"
	"slices"
	"sync/atomic"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/mempool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// maxClientsBytes leaves room for the signatures, a client of every chain, and every peer as a sentry.
const maxClientsBytes = 256 + 96*operators.MaxChains + 48*maxPeers

// Mempools has a node's execution clients, and takes those of its peers. mempool.Sharing implements it.
type Mempools interface {
	Own() []byte
	// Take gets the zero operator from a sentry of this node, or the node whose sentry this is, if that has shown none of the set.
	Take(node string, operator common.Address, data []byte) error
}

// clientsMessage goes to a node's own peers only.
type clientsMessage struct {
	Clients []byte
	Voucher *voucher `rlp:"nil"`
}

// voucher names the nodes that get the mempool on behalf of an operator: its own, and its sentries. It is signed as a heartbeat
// is, so that a sentry can show it.
type voucher struct {
	Body struct {
		NodeKey  [ed25519.PubKeySize]byte
		Greeting []byte
		Nodes    []p2p.ID
	}
	Signature []byte
}

func (v *voucher) digest(set common.Hash) []byte {
	body, _ := rlp.EncodeToBytes(&v.Body) // bytes only
	return crypto.Keccak256([]byte("op-shared-sequencer/clients/1"), set[:], body)
}

type naming struct {
	presence *Presence
	self     Self
	peers    *Peers
	pools    Mempools
	guarded  atomic.Pointer[voucher] // at a sentry, that of its operator
}

// ClientsRows has the row in which nodes name their execution clients, unless pools is nil.
func (p *Presence) ClientsRows(self Self, peers *Peers, pools Mempools) []Row {
	if pools == nil {
		return nil
	}
	n := &naming{presence: p, self: self, peers: peers, pools: pools}
	return []Row{{
		Kind: Clients, MaxBytes: maxClientsBytes, Repeated: true, Welcome: n.own,
		Handle: func(from p2p.Peer, data []byte) error { return n.take(from.ID(), data) },
	}}
}

func (n *naming) own() [][]byte {
	data, _ := rlp.EncodeToBytes(clientsMessage{Clients: n.pools.Own(), Voucher: n.ownVoucher()})
	return [][]byte{data}
}

func (n *naming) ownVoucher() *voucher {
	if guarded := n.guarded.Load(); guarded != nil {
		return guarded
	}
	greeting := n.self.Greeting()
	if len(greeting) == 0 {
		return nil
	}
	v := new(voucher)
	copy(v.Body.NodeKey[:], n.self.Node.PubKey().Bytes())
	v.Body.Greeting, v.Body.Nodes = greeting[0], []p2p.ID{n.self.Node.ID()}
	for id, peer := range n.peers.Neighbours() {
		if peer.Sentry {
			v.Body.Nodes = append(v.Body.Nodes, p2p.ID(id))
		}
	}
	v.Signature, _ = n.self.Node.PrivKey.Sign(v.digest(n.presence.setID)) // Ed25519 cannot fail
	return v
}

func (n *naming) take(from p2p.ID, data []byte) error {
	var m clientsMessage
	if err := rlp.DecodeBytes(data, &m); err != nil {
		return fmt.Errorf("%w: clients: %w", ErrGarbage, err)
	}
	peer, listed := n.peers.Neighbours()[string(from)]
	if !listed {
		return fmt.Errorf("%w: clients of a node that gets no mempool", ErrNotNow)
	}
	operator, err := n.vouching(from, m.Voucher)
	if err != nil && !peer.Sentry && !peer.Guarded {
		return err
	}
	if err == nil && peer.Guarded {
		n.guarded.Store(m.Voucher)
	}
	if err := n.pools.Take(string(from), operator, m.Clients); err != nil {
		return fmt.Errorf("%w: clients: %w", ErrGarbage, err)
	}
	return nil
}

// vouching returns the operator of the set who has named a node.
func (n *naming) vouching(node p2p.ID, v *voucher) (common.Address, error) {
	if v == nil || !slices.Contains(v.Body.Nodes, node) {
		return common.Address{}, fmt.Errorf("%w: clients of a node that no operator names", ErrNotNow)
	}
	signer := ed25519.PubKey(v.Body.NodeKey[:])
	if !signer.VerifySignature(v.digest(n.presence.setID), v.Signature) {
		return common.Address{}, fmt.Errorf("%w: clients with a forged voucher", ErrGarbage)
	}
	set, _ := n.self.State()
	operator, err := n.presence.greeter(p2p.PubKeyToID(signer), v.Body.Greeting, set)
	if err != nil {
		return common.Address{}, err
	}
	return operator, nil
}

// Neighbours returns the listed nodes that may see what waits to be ordered, by ID.
func (l *Peers) Neighbours() map[string]mempool.Peer {
	all := map[string]mempool.Peer{}
	for id, addr := range l.All() {
		host, _, _ := net.SplitHostPort(addr) // SplitPeer has checked it
		all[string(id)] = mempool.Peer{Host: host}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, role := range l.roles {
		if role == FollowerPrefix {
			delete(all, string(id))
			continue
		}
		all[string(id)] = mempool.Peer{Host: all[string(id)].Host, Sentry: role == SentryPrefix, Guarded: role == PrivatePrefix}
	}
	return all
}
