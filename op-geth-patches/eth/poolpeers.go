// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package eth

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/p2p"
	"github.com/ethereum/go-ethereum/p2p/enode"
)

// poolPeersFile has the last PoolPeers. Without it, a removed operator that the settings still name would get the pool at each
// start, until op-node is up.
const poolPeersFile = "poolpeers.json"

// storedPeers is the content of that file.
type storedPeers struct {
	Self enode.ID `json:"self"` // another node, which starts on a copy of the directory, goes by its own settings
	PoolPeers
}

// PoolPeers says which peers are trusted, and so exchange transactions with the pool. op-node knows that from the set of operators.
type PoolPeers struct {
	// Operators are trusted. Those that have an address are dialed.
	Operators []*enode.Node `json:"operators"`
	// Former are not trusted, even if the settings say so.
	Former []*enode.Node `json:"former"`
	// Complete says that no other node of the settings is trusted either.
	Complete bool `json:"complete"`
}

type nodeSet map[enode.ID]*enode.Node

func newNodeSet(nodes []*enode.Node) nodeSet {
	set := nodeSet{}
	for _, n := range nodes {
		set[n.ID()] = n
	}
	return set
}

// poolPeers keeps the server's trusted peers in line with a PoolPeers.
type poolPeers struct {
	server *p2p.Server
	path   string // empty: the node has no directory
	// The settings' trusted and static nodes.
	configured, static nodeSet

	mu      sync.Mutex
	trusted nodeSet
	stored  []byte
}

// newPoolPeers amends the settings of a server that has not started.
func newPoolPeers(server *p2p.Server, path string) *poolPeers {
	p := &poolPeers{server: server, path: path, configured: newNodeSet(server.TrustedNodes), static: newNodeSet(server.StaticNodes)}
	p.trusted = p.configured
	last, err := p.load()
	if errors.Is(err, fs.ErrNotExist) || err == nil && last.Self != server.Self().ID() {
		return p
	}
	if err != nil {
		log.Warn("No peer gets transactions until op-node names the operators again", "file", path, "err", err)
		last.PoolPeers = PoolPeers{Complete: true}
	}
	p.trusted = p.resolve(last.PoolPeers)
	dialed := maps.Clone(p.static)
	for id, n := range p.trusted {
		if n.TCP() != 0 {
			dialed[id] = n
		}
	}
	server.TrustedNodes = slices.Collect(maps.Values(p.trusted))
	server.StaticNodes = slices.Collect(maps.Values(dialed))
	return p
}

// resolve returns the nodes to trust. An address in the settings overrides op-node's, which cannot know of a private route.
func (p *poolPeers) resolve(peers PoolPeers) nodeSet {
	trusted := nodeSet{}
	if !peers.Complete {
		maps.Copy(trusted, p.configured)
	}
	for _, n := range peers.Former {
		delete(trusted, n.ID())
	}
	for _, n := range peers.Operators {
		if known, ok := p.static[n.ID()]; ok {
			n = known
		}
		trusted[n.ID()] = n
	}
	return trusted
}

// set ends the connection of each peer that gains or loses trust: upstream decides only once whether a connection gets transactions.
func (p *poolPeers) set(peers PoolPeers) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := p.resolve(peers)
	for id, n := range p.trusted {
		if next[id] == nil {
			p.server.RemoveTrustedPeer(n)
			p.server.RemovePeer(n)
		}
	}
	for id, n := range next {
		if old := p.trusted[id]; old != nil && old.URLv4() == n.URLv4() {
			continue
		}
		p.server.AddTrustedPeer(n)
		p.server.RemovePeer(n)
		if n.TCP() != 0 {
			p.server.AddPeer(n)
		}
	}
	p.trusted = next
	return p.store(peers)
}

func (p *poolPeers) load() (peers storedPeers, err error) {
	p.stored, err = os.ReadFile(p.path)
	if err == nil {
		err = json.Unmarshal(p.stored, &peers)
	}
	if err != nil {
		return storedPeers{}, err
	}
	return peers, peers.check()
}

// store needs no sync, as a file that a crash has damaged trusts nobody.
func (p *poolPeers) store(peers PoolPeers) error {
	data, err := json.Marshal(storedPeers{p.server.Self().ID(), peers})
	if err != nil || p.path == "" || bytes.Equal(data, p.stored) {
		return err
	}
	if err := os.WriteFile(p.path, data, 0o600); err != nil {
		return fmt.Errorf("the peers are in force, but a restart would forget them: %w", err)
	}
	p.stored = data
	return nil
}

func (p PoolPeers) check() error {
	if slices.Contains(p.Operators, nil) || slices.Contains(p.Former, nil) {
		return errors.New("a peer is null: expected an enode URL")
	}
	return nil
}

// SetPoolPeers replaces the trusted peers of a node that runs. They stay in force across restarts.
func (s *Ethereum) SetPoolPeers(peers PoolPeers) error {
	if err := peers.check(); err != nil {
		return err
	}
	return s.poolPeers.set(peers)
}

// Enode is the node's identity and port for peers.
func (s *Ethereum) Enode() *enode.Node { return s.p2pServer.Self() }
