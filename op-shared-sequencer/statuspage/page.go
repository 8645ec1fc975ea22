// Package statuspage serves a live page of what the sequencer does: slots over all chains, subblocks and
// their leaders, messages between chains, bundles and their states, and faults. It only reads. All files of
// the page are in the binary, and the data in memory are bounded.
//
// The sequencer never waits for the page: events go into a queue. If the queue is full, they are dropped,
// and the page says so. Browsers do not hold each other up either: no client has a queue. Everything on the
// page has the version in which it changed last. A client receives what is newer than its own version, when
// it is ready for that. So a slow client receives fewer and newer states. One that does not read at all is
// disconnected.
package statuspage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// Source has the data for which there are no events. One goroutine reads it again and again, and searches call
// Bundle at the same time. Its methods may take long.
type Source interface {
	Status() Status
	// Bundle returns the status of a bundle. Error: bundlepool.ErrUnknownBundle.
	Bundle(hash common.Hash) (bundlepool.Status, error)
}

// Status of the sequencer.
type Status struct {
	Chains  []chains.Status // ascending
	Pending int             // bundles that wait
	// Problems are those of the command status. The banner is green only if there are none.
	Problems []string
	// Troubles are with the disk, L1 and second clients.
	Troubles []trouble.Trouble
	// Agreement is nil if the operator sequences alone.
	Agreement  *Agreement
	Encryption Encryption
	Funds      *client.Funds // nil without a registry
	Ordering   *client.Ordering

	DependencySets []client.DependencySet
}

// Encryption is the key for encrypted bundles, or why there is none.
type Encryption struct {
	Off       string // why none are taken, "" if they are
	Epoch     uint64
	Threshold int   // parts that it takes to decrypt
	Parts     []int // how many each holder has
}

// Agreement is the status of the agreement, as far as this operator knows.
type Agreement struct {
	Self      common.Address // zero for a follower
	Height    uint64         // newest height that was agreed on
	Syncing   bool           // this operator fetches what was agreed on, and does not vote
	Lost      bool           // there is no quorum
	Operators []Operator
	Next      []rotation.Turn
}

// Operator is an operator of the set.
type Operator struct {
	Name              string
	Address           common.Address
	Power, Missed     uint64 // Missed: turns in a row
	Shortened, Online bool
	// Silent says that its votes are missing. Since is when its last sign of life came, zero if that is not
	// known.
	Silent bool
	Since  time.Time
}

// absence says why an operator does not take part, "" if it does.
func (o *Operator) absence() string {
	text := "is not connected to this operator"
	switch {
	case o.Online && !o.Silent:
		return ""
	case o.Online:
		text = "is connected but not voting"
	}
	if !o.Since.IsZero() {
		text += ". Last seen at " + o.Since.UTC().Format("2006-01-02 15:04:05 UTC")
	}
	return text
}

// Config of a page. Fields that are zero have the values of DefaultConfig.
type Config struct {
	// SlotSeconds is the time between two slots, and Subblocks the number of subblocks in a slot.
	SlotSeconds uint64
	Subblocks   int

	Slots   int // how many are on the page
	Faults  int // how many are on the page
	Bundles int // how many are on the page
	Queue   int // how many events may wait
	Clients int // how many may watch at a time

	Poll  time.Duration // between two reads of the Source
	Pace  time.Duration // the least time between two messages to a client
	Beat  time.Duration // the longest time between two messages to a client
	Write time.Duration // how long a client may take to read a message

	// Startup is how long the operator may take to start before what it lacks is a fault. Negative: no time.
	Startup time.Duration

	Clock clock.Clock
	Log   log.Logger
}

// DefaultConfig is for chains with 1 s blocks.
func DefaultConfig() Config {
	return Config{
		SlotSeconds: 1, Subblocks: 1, Slots: 60, Faults: 50, Bundles: 24, Queue: 512, Clients: 64,
		Poll: time.Second, Pace: 100 * time.Millisecond, Beat: 5 * time.Second, Write: 5 * time.Second,
		Startup: time.Minute, Clock: clock.SystemClock, Log: log.NewLogger(log.DiscardHandler()),
	}
}

func (c Config) withDefaults() Config {
	def := DefaultConfig()
	c.SlotSeconds, c.Subblocks = cmp.Or(c.SlotSeconds, def.SlotSeconds), cmp.Or(c.Subblocks, def.Subblocks)
	c.Slots, c.Faults, c.Bundles = cmp.Or(c.Slots, def.Slots), cmp.Or(c.Faults, def.Faults), cmp.Or(c.Bundles, def.Bundles)
	c.Queue, c.Clients = cmp.Or(c.Queue, def.Queue), cmp.Or(c.Clients, def.Clients)
	c.Poll, c.Pace = cmp.Or(c.Poll, def.Poll), cmp.Or(c.Pace, def.Pace)
	c.Beat, c.Write = cmp.Or(c.Beat, def.Beat), cmp.Or(c.Write, def.Write)
	c.Startup = cmp.Or(c.Startup, def.Startup)
	if c.Clock == nil {
		c.Clock = def.Clock
	}
	if c.Log == nil {
		c.Log = def.Log
	}
	return c
}

// Page has the data of the page. Its methods may be called concurrently; those of
// slots.Listener, slots.Observer and Rejected do not block.
type Page struct {
	cfg     Config
	source  Source
	process string // begins the versions of this process

	queue    chan func() // events; each runs with mu held
	dropped  atomic.Uint64
	clients  atomic.Int64
	searches atomic.Int64

	rootCtx    context.Context
	cancelRoot context.CancelFunc
	tasks      sync.WaitGroup
	servers    []*server

	mu           sync.Mutex
	version      uint64
	perSlot      int           // subblocks; 0: as configured
	changed      chan struct{} // closed at the next version, and then replaced
	slots        []*slot       // ascending
	faults       []*fault
	lastFaultID  uint64
	bundles      []*bundle                // oldest first
	status       *status                  // nil until the Source was read
	lastCommit   time.Time                // of a subblock
	startupEnd   time.Time                // see starting
	onTime       bool                     // the slot that was sealed last
	unreadyPolls map[sequence.ChainID]int // for how many polls in a row a chain was not ready
	awayPolls    map[common.Address]int   // for how many polls in a row an operator did not take part
	names        map[common.Address]string
}

var (
	_ slots.Listener = (*Page)(nil)
	_ slots.Observer = (*Page)(nil)
)

// New makes a page. It does nothing until Start.
func New(cfg Config, s Source) *Page {
	p := &Page{
		cfg: cfg.withDefaults(), source: s, changed: make(chan struct{}),
		unreadyPolls: map[sequence.ChainID]int{}, awayPolls: map[common.Address]int{}, names: map[common.Address]string{},
	}
	p.process = strconv.FormatInt(p.cfg.Clock.Now().UnixNano(), 36)
	p.startupEnd = p.cfg.Clock.Now().Add(p.cfg.Startup)
	p.queue = make(chan func(), p.cfg.Queue)
	p.rootCtx, p.cancelRoot = context.WithCancel(context.Background())
	return p
}

// Start begins to handle events and to read the Source.
func (p *Page) Start() {
	p.tasks.Go(func() {
		for {
			select {
			case f := <-p.queue:
				p.mu.Lock()
				f()
				if n := p.dropped.Swap(0); n > 0 {
					p.reportFault(fault{Kind: "dropped", Level: warn, Text: fmt.Sprintf("The page could not keep up: %d events are missing here. The chains are not affected.", n)}, "")
				}
				p.mu.Unlock()
			case <-p.rootCtx.Done():
				return
			}
		}
	})
	p.tasks.Go(func() {
		ticker := p.cfg.Clock.NewTicker(p.cfg.Poll)
		defer ticker.Stop()
		for {
			p.poll()
			select {
			case <-ticker.Ch():
			case <-p.rootCtx.Done():
				return
			}
		}
	})
}

// Stop ends the servers and the goroutines of Start. It waits for them until ctx ends, because the Source
// may hang.
func (p *Page) Stop(ctx context.Context) error {
	p.cancelRoot()
	var errs []error
	for _, s := range p.servers {
		errs = append(errs, s.stop(ctx))
	}
	done := make(chan struct{})
	go func() { defer close(done); p.tasks.Wait() }()
	select {
	case <-done:
	case <-ctx.Done():
		errs = append(errs, fmt.Errorf("the status page waits for the sequencer's status: %w", ctx.Err()))
	}
	return errors.Join(errs...)
}

// tell adds an event to the queue, or counts it as dropped.
func (p *Page) tell(f func()) {
	select {
	case p.queue <- f:
	default:
		p.dropped.Add(1)
	}
}

// SubblockCommitted implements slots.Listener. The page's own goroutine reads the subblock.
func (p *Page) SubblockCommitted(c slots.Committed) { p.tell(func() { p.committed(&c) }) }

// SlotSealed implements slots.Observer.
func (p *Page) SlotSealed(r slots.Report) { p.tell(func() { p.sealed(&r) }) }

// SlotFailed implements slots.Observer.
func (p *Page) SlotFailed(s sequence.Slot, err error) {
	p.tell(func() {
		if p.starting() {
			return
		}
		p.reportFault(fault{Kind: "failed", Level: warn, Slot: uint64(s), Text: "This operator failed to propose a subblock, and will retry: " + publicFailure(err)}, "")
	})
}

// Rejected reports a proposal that this operator did not vote for.
func (p *Page) Rejected(t rotation.Turn, reason string, err error) {
	text := ""
	if err != nil {
		text = publicFailure(err)
	}
	p.tell(func() {
		if p.starting() && (reason == "pass" || errors.Is(err, slots.ErrNotReady) || errors.Is(err, executor.RuleHistory)) {
			return
		}
		f := fault{Kind: "refused", Level: bad, Height: t.Height, Operator: &t.Leader, Text: "Rejected the subblock of " + p.name(t.Leader) + " (" + reason + "): " + text}
		if reason == "pass" {
			f.Kind, f.Level, f.Text = "pass", warn, p.name(t.Leader)+" skipped its turn: it could not propose"
		}
		p.reportFault(f, t.Leader.Hex()+reason)
	})
}

// touch begins a new version, and returns it. The caller holds mu.
func (p *Page) touch() uint64 {
	p.version++
	close(p.changed)
	p.changed = make(chan struct{})
	return p.version
}

// name returns an operator's name, or the beginning of its address if that is not known.
func (p *Page) name(a common.Address) string {
	if a == (common.Address{}) {
		return "this operator"
	}
	if n := p.names[a]; n != "" {
		return n
	}
	return a.Hex()[:10] + "…"
}

// SetSubblocks replaces Config.Subblocks.
func (p *Page) SetSubblocks(perSlot int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.perSlot = perSlot
}
