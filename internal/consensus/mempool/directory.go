package mempool

import (
	"bytes"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// maxFormer bounds the clients of former operators that are remembered for each chain.
const maxFormer = 64

// hostName keeps out what an operator may write into a registry. A URL that a client refuses would hold up all the others.
var hostName = regexp.MustCompile(`^[\w.-]+$`)

// Circle is a node's view of who may have its mempools.
type Circle struct {
	// Operators are those of the set, without the node's own.
	Operators []common.Address
	// Peers are the nodes that it lists, by ID, without followers.
	Peers map[string]Peer
}

// Peer is a node of a Circle.
type Peer struct {
	Host string // empty if it dials us
	// Sentry is one of this node's, and Guarded the operator whose sentry this node is. Neither need be in the set.
	Sentry, Guarded bool
}

// entry is the client that a node has named for a chain.
type entry struct {
	Node     string         `json:"node"`
	Operator common.Address `json:"operator"` // zero if the node has shown none
	Key      hexutil.Bytes  `json:"key"`
	Port     uint16         `json:"port"` // at the node's host; 0: it is elsewhere
}

func (e entry) equal(other entry) bool {
	return e.Node == other.Node && e.Operator == other.Operator && bytes.Equal(e.Key, other.Key) && e.Port == other.Port
}

// enode has an address only at the host of the node itself, so that no peer can aim a client at another machine.
func (e entry) enode(host string) string {
	if e.Port == 0 || net.ParseIP(host) == nil && !hostName.MatchString(host) {
		return fmt.Sprintf("enode://%x", []byte(e.Key))
	}
	return fmt.Sprintf("enode://%x@%s", []byte(e.Key), net.JoinHostPort(host, strconv.Itoa(int(e.Port))))
}

// admits says whether a client may have the mempool.
func (c Circle) admits(e entry) bool {
	peer, listed := c.Peers[e.Node]
	return listed && (peer.Sentry || peer.Guarded || slices.Contains(c.Operators, e.Operator))
}

// namedBy says whether all that must get the mempool from this node have named a client.
func (c Circle) namedBy(admitted []entry) bool {
	hidden := false
	for id, peer := range c.Peers {
		hidden = hidden || peer.Sentry
		if peer.Sentry && !slices.ContainsFunc(admitted, func(e entry) bool { return e.Node == id }) {
			return false
		}
	}
	return hidden || !slices.ContainsFunc(c.Operators, func(operator common.Address) bool {
		return !slices.ContainsFunc(admitted, func(e entry) bool { return e.Operator == operator })
	})
}

// directory has the clients of one chain, in the order in which they were named.
type directory []entry

// with replaces what the entry's node has named before.
func (d directory) with(e entry) directory {
	if slices.ContainsFunc(d, e.equal) {
		return d
	}
	return append(slices.DeleteFunc(slices.Clone(d), func(old entry) bool { return old.Node == e.Node }), e)
}

// pruned forgets the oldest of too many former clients.
func (d directory) pruned(c Circle) directory {
	var kept directory
	former := 0
	for _, e := range slices.Backward(d) {
		if !c.admits(e) {
			former++
		}
		if c.admits(e) || former <= maxFormer {
			kept = append(kept, e)
		}
	}
	slices.Reverse(kept)
	return kept
}

// Trust says which peers of a client get its transactions, as enode URLs. It has the fields of op-geth's eth.PoolPeers.
type Trust struct {
	Operators []string `json:"operators"`
	// Former lose them, even if the client's settings name them.
	Former []string `json:"former"`
	// Complete says that all others lose them too.
	Complete bool `json:"complete"`
}

// trust lists each key once. Nobody proves that a key is its own, so the node that has named one first gives its address, and
// no former operator can take the key of a present one away.
func (d directory) trust(c Circle) Trust {
	admitted := slices.DeleteFunc(slices.Clone(d), func(e entry) bool { return !c.admits(e) })
	t := Trust{Complete: c.namedBy(admitted)}
	listed := map[string]bool{}
	for _, e := range slices.Concat(admitted, d) {
		switch {
		case listed[string(e.Key)]:
		case c.admits(e):
			t.Operators = append(t.Operators, e.enode(c.Peers[e.Node].Host))
		default:
			t.Former = append(t.Former, e.enode(""))
		}
		listed[string(e.Key)] = true
	}
	return t
}
