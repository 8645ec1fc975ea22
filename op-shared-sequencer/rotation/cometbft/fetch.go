package cometbft

import (
	"cmp"
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/snapshot"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/snapshot/attest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Errors of Fetch.
var (
	ErrTooFew    = attest.ErrTooFew
	ErrUntrusted = attest.ErrUntrusted
	ErrNotBehind = snapshot.ErrNotBehind
	ErrTooLarge  = snapshot.ErrTooLarge
)

// DefaultPatience is the default of FetchConfig.Patience.
const DefaultPatience = 30 * time.Second

// FetchConfig says where a snapshot comes from.
type FetchConfig struct {
	Genesis *operators.Genesis
	Peers   []string // nodeID@host:port
	// Trust is a hash from the text of ErrUntrusted. Those operators then count instead of the known ones. Optional.
	Trust common.Hash
	// MaxBytes bounds the size of the slots.
	MaxBytes int64
	// Patience is how long a peer may take for one answer. Optional.
	Patience time.Duration
	Log      log.Logger
	Clock    clock.Clock // optional
}

// Fetch gets a snapshot from running peers, for the stopped node of dir, whose ledger ends with the agreement
// own (nil: it has none). It appends the slots from the safe one on to an empty ledger, and makes SharedDirs in the
// new directory to. It only reads dir. Errors: ErrTooFew, ErrUntrusted, ErrNotBehind, ErrTooLarge, ErrOld.
func Fetch(ctx context.Context, cfg FetchConfig, dir string, own []byte, led *ledger.Ledger, to string) error {
	setDefault[clock.Clock](&cfg.Clock, clock.SystemClock)
	client, err := cfg.newClient(dir)
	if err != nil {
		return err
	}
	defer client.Close()
	what := snapshot.Config{Genesis: cfg.Genesis, Trust: cfg.Trust, MaxBytes: cfg.MaxBytes, Log: cfg.Log, Clock: cfg.Clock}
	if err := snapshot.Fetch(ctx, what, client, own, led, to); err != nil {
		return err
	}
	return CheckCopy(dir, to)
}

func (c *FetchConfig) newClient(dir string) (*attest.Client, error) {
	key, err := signing.ReadNodeKey(dir)
	if err != nil {
		return nil, err
	}
	var others []string // a peers file may name this node
	for _, p := range c.Peers {
		id, _, err := gossip.SplitPeer(p)
		if err != nil {
			return nil, err
		}
		if id != key.ID() {
			others = append(others, p)
		}
	}
	node := Config{Genesis: c.Genesis}
	return attest.NewClient(attest.Config{
		Set: c.Genesis.ID(), Network: c.Genesis.Set, P2P: node.cometConfig().P2P, NodeKey: key, Peers: others,
		Patience: cmp.Or(c.Patience, DefaultPatience), Clock: c.Clock,
	})
}

// WriteCheckpoint makes SharedDirs in the new directory to, from which a node goes on after the slot with this
// agreement. It reads the slot's last block from dir, whose node may run. It can fail while that node
// compacts its store, and can be called again then.
func WriteCheckpoint(dir string, agreement []byte, to string) error {
	return snapshot.WriteCheckpoint(dir, agreement, to)
}

// Surveyed is a peer's announcement, or why there is none.
type Surveyed struct {
	Peer     string // nodeID@host:port
	Operator common.Address
	protocol.Announcement
	Err error
}

// Survey asks running peers for their announcements, in the name of the stopped node of dir. It only reads dir.
func Survey(ctx context.Context, cfg FetchConfig, dir string) ([]Surveyed, error) {
	setDefault[clock.Clock](&cfg.Clock, clock.SystemClock)
	client, err := cfg.newClient(dir)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var out []Surveyed
	for _, said := range snapshot.Survey(ctx, client) {
		s := Surveyed{Peer: said.Peer, Operator: said.Signer, Err: said.Err}
		if s.Err == nil {
			var a *protocol.Announcement
			if a, s.Err = protocol.DecodeAnnouncement(said.Content); s.Err == nil {
				s.Announcement = *a
			}
		}
		out = append(out, s)
	}
	return out, nil
}
