// Package stream sends to clients what the operators agree on, as soon as it is agreed on: committed
// subblocks, the receipts in them, the states of bundles, and for each chain the Subblocks (formerly
// Flashblocks) wire format that OP Stack clients read.
//
// It cannot hold up a slot. Events go into a queue. One goroutine passes them on to the subscribers, each of
// which has its own queue. A subscriber that does not keep up loses its subscription, with an error.
package stream

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// Reasons why a subscription has ended, or was refused.
var (
	// ErrSlow says that the subscriber's queue was full.
	ErrSlow = errors.New("the subscriber does not keep up")
	// ErrMissed says that this process did not keep up, and that events may be missing.
	ErrMissed = errors.New("the node did not keep up, events are missing")
	// ErrClosed says that the feed has ended.
	ErrClosed = errors.New("the node is shutting down")
	// ErrFull says that the limit for subscriptions is reached.
	ErrFull = errors.New("too many subscriptions")
)

// Metrics receives counts. Its methods may be called concurrently.
type Metrics interface {
	// Subscribers reports how many subscriptions there are now.
	Subscribers(n int)
	// SubscriptionEnded reports that this node has ended a subscription, with ErrSlow or ErrMissed.
	SubscriptionEnded(reason error)
}

// NoMetrics ignores everything.
type NoMetrics struct{}

func (NoMetrics) Subscribers(int)         {}
func (NoMetrics) SubscriptionEnded(error) {}

// Config bounds a feed. Fields that are zero have the values of DefaultConfig.
type Config struct {
	Subscriptions int // at a time
	PerSource     int // of one IP address
	Queue         int // events that wait for one subscriber
	Backlog       int // events that wait for the feed itself
}

// DefaultConfig lets a subscriber be late by some seconds: a slot of 1 s has a handful of subblocks, and few
// bundles.
func DefaultConfig() Config {
	return Config{Subscriptions: 1024, PerSource: 32, Queue: 256, Backlog: 4096}
}

// Pool knows the states of bundles.
type Pool interface {
	Status(hash common.Hash) (bundlepool.Status, error)
}

// Feed passes on what happens. It is a slots.Listener and a bundlepool.Watcher.
type Feed struct {
	cfg     Config
	log     log.Logger
	metrics Metrics

	in   chan any // a slots.Committed, or the hash of a bundle that changed
	stop chan struct{}
	done chan struct{}

	mu     sync.Mutex
	last   *Subblock // newest of the slot under construction
	missed bool      // in was full
	closed bool
	pool   Pool
	subs   map[*Subscription]struct{}
	// counted is how many of subs Subscribe has made, and sources how many of these each source has.
	counted int
	sources map[netip.Prefix]int

	settled    []common.Hash // bundles whose events wait for settledDue
	settledDue *time.Timer
}

var (
	_ slots.Listener     = (*Feed)(nil)
	_ bundlepool.Watcher = (*Feed)(nil)
)

// New starts a feed. Close ends it.
func New(cfg Config, m Metrics, l log.Logger) *Feed {
	def := DefaultConfig()
	for _, f := range []struct{ have, def *int }{{&cfg.Subscriptions, &def.Subscriptions}, {&cfg.PerSource, &def.PerSource}, {&cfg.Queue, &def.Queue}, {&cfg.Backlog, &def.Backlog}} {
		if *f.have == 0 {
			*f.have = *f.def
		}
	}
	f := &Feed{
		cfg: cfg, log: l, metrics: m, in: make(chan any, cfg.Backlog), stop: make(chan struct{}), done: make(chan struct{}),
		subs: map[*Subscription]struct{}{}, sources: map[netip.Prefix]int{}, settledDue: time.NewTimer(0),
	}
	go f.run()
	return f
}

// Watch sets the pool that has the statuses of bundles. Before that, there are no events about bundles.
func (f *Feed) Watch(pool Pool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pool = pool
}

// Close ends all subscriptions with ErrClosed.
func (f *Feed) Close() {
	f.mu.Lock()
	again := f.closed
	f.closed = true
	f.mu.Unlock()
	if !again {
		close(f.stop)
	}
	<-f.done
}

// SubblockCommitted implements slots.Listener.
func (f *Feed) SubblockCommitted(c slots.Committed) { f.put(c) }

// BundleChanged implements bundlepool.Watcher.
func (f *Feed) BundleChanged(hash common.Hash) { f.put(hash) }

// put adds an event to the queue. It never waits.
func (f *Feed) put(event any) {
	select {
	case f.in <- event:
	default:
		f.mu.Lock()
		f.missed = true
		f.mu.Unlock()
	}
}

func (f *Feed) run() {
	defer close(f.done)
	for {
		select {
		case event := <-f.in:
			f.deliver(event)
		case <-f.settledDue.C:
			f.deliverSettled()
		case <-f.stop:
			f.end(ErrClosed)
			return
		}
	}
}

// deliver passes an event on to all subscribers.
func (f *Feed) deliver(event any) {
	f.mu.Lock()
	missed, pool := f.missed, f.pool
	f.missed = false
	if missed {
		f.last = nil
	}
	before := f.last
	f.mu.Unlock()
	if missed {
		f.log.Warn("Subscriptions end: this node did not keep up with what was agreed on", "waiting", len(f.in))
		f.end(ErrMissed)
		return
	}
	e := &Event{}
	switch event := event.(type) {
	case slots.Committed:
		if !follows(&event, before) {
			before = nil
		}
		e.Subblock = newSubblock(event, before)
	case common.Hash:
		if pool == nil {
			return
		}
		s, err := pool.Status(event)
		if err != nil {
			return // the pool does not remember the bundle any more
		}
		e.Bundle = &s
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	// Under the same lock as the sending, so a reader who joins gets the subblock once.
	if e.Subblock != nil {
		f.last = e.Subblock
		if f.last.Subblock.Last() {
			f.last = nil // the next subblock begins another slot
		}
	}
	for s := range f.subs {
		select {
		case s.events <- e:
		default:
			f.drop(s, fmt.Errorf("%w: %d events were waiting for it", ErrSlow, len(s.events)))
		}
	}
}

// drop ends a subscription. The caller holds mu.
func (f *Feed) drop(s *Subscription, reason error) {
	delete(f.subs, s)
	if s.counted {
		f.counted--
		f.sources[s.source]--
		if f.sources[s.source] == 0 {
			delete(f.sources, s.source)
		}
	}
	s.err = reason
	close(s.events)
	f.metrics.Subscribers(len(f.subs))
	if errors.Is(reason, ErrSlow) || errors.Is(reason, ErrMissed) {
		f.metrics.SubscriptionEnded(reason)
	}
}

// end ends all subscriptions.
func (f *Feed) end(reason error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for s := range f.subs {
		f.drop(s, reason)
	}
}

// Subscribe makes a subscription to all events from now on. remote is the address of the subscriber's
// connection. Errors: ErrFull, ErrClosed.
func (f *Feed) Subscribe(remote string) (*Subscription, error) {
	source, limited := Source(remote)
	f.mu.Lock()
	defer f.mu.Unlock()
	if n := f.counted; n >= f.cfg.Subscriptions {
		return nil, fmt.Errorf("%w: %d of %d", ErrFull, n, f.cfg.Subscriptions)
	}
	if n := f.sources[source]; limited && n >= f.cfg.PerSource {
		return nil, fmt.Errorf("%w: %s has %d, which is all one address may have", ErrFull, source, n)
	}
	s, err := f.add(nil)
	if err != nil {
		return nil, err
	}
	s.counted, s.source = true, source
	f.counted++
	f.sources[source]++
	return s, nil
}

// subscribe makes a subscription that Socket counts itself. It begins with the open slot's subblocks, because a reader
// of that format cannot use the rest of a block alone.
func (f *Feed) subscribe() (*Subscription, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var open []*Subblock
	for s := f.last; s != nil; s = s.before {
		open = append(open, s)
	}
	slices.Reverse(open)
	return f.add(open)
}

// add makes a subscription that begins with some subblocks. The caller holds mu.
func (f *Feed) add(first []*Subblock) (*Subscription, error) {
	if f.closed {
		return nil, ErrClosed
	}
	s := &Subscription{feed: f, events: make(chan *Event, f.cfg.Queue+len(first))}
	for _, sub := range first {
		s.events <- &Event{Subblock: sub}
	}
	f.subs[s] = struct{}{}
	f.metrics.Subscribers(len(f.subs))
	return s, nil
}

// Subscription receives the events of a feed.
type Subscription struct {
	feed   *Feed
	events chan *Event
	err    error // set before events is closed

	counted bool
	source  netip.Prefix
}

// Events returns the events, in the order of the agreement. The channel is closed when the subscription ends.
func (s *Subscription) Events() <-chan *Event { return s.events }

// Err returns why the subscription has ended, after Events is closed; nil after Close.
func (s *Subscription) Err() error {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	return s.err
}

// Close ends the subscription. It may be called again.
func (s *Subscription) Close() {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	if _, ok := s.feed.subs[s]; ok {
		s.feed.drop(s, nil)
	}
}

// Event has one of its fields set. All subscribers share it, and must not change it.
type Event struct {
	Subblock *Subblock
	Bundle   *bundlepool.Status // of a bundle that has another state now
}
