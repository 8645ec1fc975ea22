package cometbft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft/internal/attest"
)

// Errors of Fetch.
var (
	ErrTooFew    = attest.ErrTooFew
	ErrUntrusted = attest.ErrUntrusted
	ErrNotBehind = errors.New("this operator needs no snapshot")
	ErrTooLarge  = errors.New("the snapshot is too large")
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

const (
	// maxAge is how far behind the peers a fetch may end. They keep heights much longer.
	maxAge      = 5 * time.Minute
	reportEvery = 10 * time.Second
)

// Fetch gets a snapshot from running peers, for the stopped node of dir, whose ledger ends with the agreement
// own (nil: it has none). It appends the slots from the safe one on to an empty ledger, and makes SharedDirs in the
// new directory to. It only reads dir. Errors: ErrTooFew, ErrUntrusted, ErrNotBehind, ErrTooLarge, ErrOld.
func Fetch(ctx context.Context, cfg FetchConfig, dir string, own []byte, led *ledger.Ledger, to string) error {
	setDefault[clock.Clock](&cfg.Clock, clock.SystemClock)
	known, err := ledgerState(cfg.Genesis, own)
	if err != nil {
		return err
	}
	client, err := cfg.newClient(dir)
	if err != nil {
		return err
	}
	defer client.Close()
	f := &fetch{cfg: cfg, client: client, ledger: led, auditor: *NewAuditor(cfg.Genesis)}
	trust := attest.Trust{Known: attest.MembersOf(known.set), Pinned: cfg.Trust}
	for {
		offer, err := client.Agree(ctx, attest.Question{Kind: askOffer}, trust)
		if err != nil {
			return err
		}
		if offer.Newest <= known.height {
			return fmt.Errorf("%w: its ledger ends with height %d, the peers' with %d", ErrNotBehind, known.height, offer.Newest)
		}
		began := cfg.Clock.Now()
		if err := f.slots(ctx, offer); err != nil {
			return err
		}
		if cfg.Clock.Since(began) < maxAge {
			break
		}
		trust = attest.Trust{Known: offer.Members}
	}
	if err := f.checkpoint(ctx, to); err != nil {
		return err
	}
	return CheckCopy(dir, to)
}

func (c *FetchConfig) newClient(dir string) (*attest.Client, error) {
	key := new(p2p.NodeKey)
	if err := readJSON(filepath.Join(dir, nodeKeyFile), key); err != nil {
		return nil, fmt.Errorf("consensus keys in %s: %w", dir, err)
	}
	var others []string // a peers file may name this node
	for _, p := range c.Peers {
		id, _, err := splitPeer(p)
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

// fetch is a call of Fetch.
type fetch struct {
	cfg     FetchConfig
	client  *attest.Client
	ledger  *ledger.Ledger
	auditor Auditor // after the slots so far
	next    uint64  // the first height that is missing; 0 at the beginning
}

// slots appends pages to the ledger until it has the offer's newest slot.
func (f *fetch) slots(ctx context.Context, offer *attest.Offer) error {
	f.next = cmp.Or(f.next, offer.Safe)
	var reported time.Time
	for f.next <= offer.Newest {
		if f.cfg.Clock.Since(reported) >= reportEvery {
			reported = f.cfg.Clock.Now()
			f.cfg.Log.Info("Fetching agreed slots", "height", f.next, "to", offer.Newest)
		}
		records, err := f.page(ctx, offer.Newest)
		if err != nil {
			return fmt.Errorf("slots from height %d: %w", f.next, err)
		}
		for _, r := range records {
			if err := f.ledger.Adopt(ctx, r); err != nil {
				return err
			}
			f.next = endHeight(r.Agreement) + 1
			if f.ledger.Stats().Bytes > f.cfg.MaxBytes {
				return fmt.Errorf("%w: more than %d bytes at height %d of %d", ErrTooLarge, f.cfg.MaxBytes, f.next-1, offer.Newest)
			}
		}
	}
	return nil
}

func (f *fetch) page(ctx context.Context, to uint64) (records []*ledger.Record, _ error) {
	err := f.client.Get(ctx, attest.Question{Kind: askPage, From: f.next, To: to}, func(digest common.Hash, content []byte) (err error) {
		auditor := f.auditor // a bad page leaves no trace
		if records, err = decodePage(content, digest, &auditor); err == nil {
			f.auditor = auditor
		}
		return err
	})
	return records, err
}

// checkpoint fetches the last block of the ledger's newest slot, and writes CometBFT's stores.
func (f *fetch) checkpoint(ctx context.Context, dir string) error {
	agreement, err := f.ledger.Agreement()
	if err != nil {
		return err
	}
	var c *checkpoint
	err = f.client.Get(ctx, attest.Question{Kind: askBlock, From: f.next - 1}, func(_ common.Hash, content []byte) (err error) {
		c, err = newCheckpoint(agreement, content)
		return err
	})
	if err != nil {
		return fmt.Errorf("the block of height %d: %w", f.next-1, err)
	}
	return c.write(dir)
}
