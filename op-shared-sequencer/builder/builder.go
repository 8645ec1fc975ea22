package builder

import (
	"context"
	"math/big"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fullpool"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/backlog"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/relays"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Builder makes the order of slots.
type Builder struct {
	Config
	memory  memory
	wallets walletMemory
	slot    *relays.Slot // of the last subblock
}

// New makes a builder. Only one call of Build may run at a time.
func New(cfg Config) *Builder {
	if cfg.Backlog == nil {
		cfg.Backlog = backlog.New(backlog.Config{})
	}
	return &Builder{Config: cfg}
}

// setup is the Config with all of the pool. Config.Bundles names only what every pool has.
type setup struct {
	*Config
	pool fullpool.Builder
}

func (b *Builder) setup() setup { return setup{&b.Config, fullpool.ForBuilder(b.Bundles)} }

// Build puts transactions into the open blocks until the cut, and returns their order. Bundles run as they
// arrive. At the fill time, all blocks take plain transactions in parallel, so that no chain's plain traffic
// waits for bundles. After an error the slot cannot be built on these blocks. A *ChainError names the chain to
// blame.
func (b *Builder) Build(ctx context.Context, task Task) (*Order, error) {
	if b.slot == nil || b.slot.Time != task.Slot {
		b.slot = &relays.Slot{Time: task.Slot, RelayGas: outcome.NewBudget(b.Relays.SlotGas, b.Relays.SenderGas)}
	}
	d := newDraft(b.setup(), task)
	if b.Relayer != nil && b.Relays.Plain() {
		d.relayPlain(b.slot)
	}
	pooled := b.newPasses(d)
	defer func() { b.memory.lastRelays = d.order.Relays }()
	for place := sequence.BeforeFills; place <= sequence.AfterFills; place++ {
		for k, work := range slices.Backward(kinds[:]) { // bundles wait out their place's time, so newer kinds go first
			d.kind = sequence.StepKind(k)
			if at, ok := d.kind.PlaceFrom(place); !ok || at != place {
				continue
			}
			if err := work.build(pooled, ctx); err != nil {
				return nil, err
			}
		}
	}
	return &d.order, ctx.Err()
}

// GoingTip returns the tip that a chain's wallets have had to offer lately, or 0 if any will do. It may be called during a Build.
func (b *Builder) GoingTip(home sequence.ChainID) *big.Int {
	return new(big.Int).Set(b.wallets.queue.GoingTip(home, b.Clock.Now()))
}

// Room reads the room of an open block, which has the task's earlier steps and then some more.
func (b *Builder) Room(ctx context.Context, t *Task, block *Block, more []sequence.Step) (*room.Book, error) {
	return b.setup().room(ctx, t, block, more)
}

// ShareUnder returns the share that holds under an agreed ordering, or without one.
func (b *Builder) ShareUnder(agreed *Ordering) uint64 {
	return b.ordering(&Task{Ordering: agreed}).Share
}
