package mempool

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/p2p/enode"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

const (
	applyEvery = time.Second
	applyTime  = 10 * time.Second
)

// Chain is how a node reaches one of its clients.
type Chain struct {
	// Client returns nil while op-node is not connected to it.
	Client func() Client
	// Local says that it runs on op-node's machine, so peers reach it at op-node's host.
	Local bool
}

// Config of a Sharing.
type Config struct {
	Chains map[uint64]Chain
	// File keeps what peers have named. Otherwise a restart of op-node would cut its clients off, and forget former operators.
	File  string
	Clock clock.Clock
	Log   log.Logger
}

// named is a client in a node's message.
type named struct {
	Chain uint64
	Key   [64]byte // secp256k1, as in an enode URL
	Port  uint16
}

func checkKey(key []byte) error {
	const uncompressed = 4
	_, err := crypto.UnmarshalPubkey(append([]byte{uncompressed}, key...))
	return err
}

// Sharing tells a node's clients who gets their transactions. It implements gossip.Mempools.
type Sharing struct {
	cfg Config

	mu    sync.Mutex
	own   map[uint64]named
	peers map[uint64]directory

	saving sync.Mutex
	saved  []byte
}

// Open reads the file. One that is damaged is left out: peers repeat what it had.
func Open(cfg Config) *Sharing {
	s := &Sharing{cfg: cfg, own: map[uint64]named{}, peers: map[uint64]directory{}}
	if err := s.load(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Log.Warn("Other operators have to name their clients again", "file", cfg.File, "err", err)
	}
	return s
}

func (s *Sharing) load() error {
	data, err := os.ReadFile(s.cfg.File)
	if err != nil {
		return err
	}
	var stored map[uint64]directory
	if err := json.Unmarshal(data, &stored); err != nil {
		return err
	}
	for _, e := range slices.Concat(slices.Collect(maps.Values(stored))...) {
		if err := checkKey(e.Key); err != nil {
			return err
		}
	}
	maps.Copy(s.peers, stored)
	s.saved = data
	return nil
}

func (s *Sharing) save() error {
	s.saving.Lock()
	defer s.saving.Unlock()
	s.mu.Lock()
	data, err := json.Marshal(s.peers)
	s.mu.Unlock()
	if err != nil || bytes.Equal(data, s.saved) {
		return err
	}
	if err := durable.Replace(durable.OS{}, s.cfg.File, data); err != nil {
		return err
	}
	s.saved = data
	return nil
}

// Own encodes the clients that have answered so far.
func (s *Sharing) Own() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []named
	for _, chain := range slices.Sorted(maps.Keys(s.own)) {
		all = append(all, s.own[chain])
	}
	data, _ := rlp.EncodeToBytes(all) // numbers and bytes only
	return data
}

// Take records a peer's Own. A chain that it leaves out keeps its client, which may only be starting.
func (s *Sharing) Take(node string, operator common.Address, data []byte) error {
	var all []named
	if err := rlp.DecodeBytes(data, &all); err != nil {
		return err
	}
	for _, n := range all {
		if err := checkKey(n.Key[:]); err != nil {
			return fmt.Errorf("client of chain %d: %w", n.Chain, err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range all {
		if _, ours := s.cfg.Chains[n.Chain]; ours {
			s.peers[n.Chain] = s.peers[n.Chain].with(entry{Node: node, Operator: operator, Key: n.Key[:], Port: n.Port})
		}
	}
	return nil
}

// Run keeps the clients in line with a circle until ctx ends. While that is not known, as at a node that is behind its set, they
// stay as they are.
func (s *Sharing) Run(ctx context.Context, circle func() (_ Circle, known bool)) {
	var chains sync.WaitGroup
	for chain := range s.cfg.Chains {
		chains.Go(func() { s.follow(ctx, chain, circle) })
	}
	chains.Wait()
}

func (s *Sharing) follow(ctx context.Context, chain uint64, circle func() (Circle, bool)) {
	warned := false
	for wait := time.Duration(0); s.cfg.Clock.SleepCtx(ctx, wait) == nil; wait = applyEvery {
		switch err := s.apply(ctx, chain, circle); {
		case err == nil:
			warned = false
		case errors.Is(err, errors.ErrUnsupported) && !warned:
			warned = true
			s.cfg.Log.Warn("The client's settings decide who gets its mempool, and not the set of operators", "chain", chain, "err", err)
		default: // its chain reports a client that is away, and other files a full disk
			s.cfg.Log.Debug("The client's peers are not up to date", "chain", chain, "err", err)
		}
	}
}

func (s *Sharing) apply(ctx context.Context, chain uint64, circle func() (Circle, bool)) error {
	client := s.cfg.Chains[chain].Client()
	if client == nil {
		return errors.New("it is not connected")
	}
	ctx, cancel := context.WithTimeout(ctx, applyTime)
	defer cancel()
	if err := s.identify(ctx, chain, client); err != nil {
		return err
	}
	c, known := circle()
	if !known {
		return nil
	}
	s.mu.Lock()
	s.peers[chain] = s.peers[chain].pruned(c)
	trust := s.peers[chain].trust(c)
	s.mu.Unlock()
	return errors.Join(client.Apply(ctx, trust), s.save())
}

// identify asks a client for its key and port, which a restart can change.
func (s *Sharing) identify(ctx context.Context, chain uint64, client Client) error {
	url, err := client.Enode(ctx)
	if err != nil {
		return err
	}
	self, err := enode.ParseV4(url)
	if err != nil {
		return fmt.Errorf("the client calls itself %.200q: %w", url, err)
	}
	n := named{Chain: chain, Key: [64]byte(crypto.FromECDSAPub(self.Pubkey())[1:])}
	if s.cfg.Chains[chain].Local {
		n.Port = uint16(self.TCP())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.own[chain] = n
	return nil
}
