package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/snapshot/attest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Errors of Fetch, besides attest's.
var (
	ErrNotBehind = errors.New("this operator needs no snapshot")
	ErrTooLarge  = errors.New("the snapshot is too large")
)

// Config says what to fetch. cometbft.FetchConfig explains the fields.
type Config struct {
	Genesis  *operators.Genesis
	Trust    common.Hash
	MaxBytes int64
	Log      log.Logger
	Clock    clock.Clock
}

const (
	// maxAge is how far behind the peers a fetch may end. They keep heights much longer.
	maxAge      = 5 * time.Minute
	reportEvery = 10 * time.Second
)

// Fetch appends the slots from the safe one on to an empty ledger, and makes CometBFT's stores in the new directory to. own is
// the agreement that the node's ledger ends with, or nil.
func Fetch(ctx context.Context, cfg Config, client *attest.Client, own []byte, led *ledger.Ledger, to string) error {
	known, err := agreed.Resume(cfg.Genesis, own)
	if err != nil {
		return err
	}
	f := &fetch{cfg: cfg, client: client, ledger: led, auditor: *agreed.NewAuditor(cfg.Genesis)}
	trust := attest.Trust{Known: attest.MembersOf(known.Set), Pinned: cfg.Trust}
	for {
		offer, err := client.Agree(ctx, attest.Question{Kind: askOffer}, trust)
		if err != nil {
			return err
		}
		if offer.Newest <= known.Height {
			return fmt.Errorf("%w: its ledger ends with height %d, the peers' with %d", ErrNotBehind, known.Height, offer.Newest)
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
	return f.checkpoint(ctx, to)
}

// Survey asks each peer for its announcement.
func Survey(ctx context.Context, client *attest.Client) []attest.Said {
	return client.AskEach(ctx, attest.Question{Kind: askAnnouncement})
}

// fetch is a call of Fetch.
type fetch struct {
	cfg     Config
	client  *attest.Client
	ledger  *ledger.Ledger
	auditor agreed.Auditor // after the slots so far
	next    uint64         // the first height that is missing; 0 at the beginning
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
			f.next = agreed.EndHeight(r.Agreement) + 1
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
