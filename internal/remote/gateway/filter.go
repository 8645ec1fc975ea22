package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net"
	"net/http"
	"sync"

	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/crypto"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/unbounded"
)

const (
	// maxFilterBytes bounds the criteria of a chain's filters together. The client has no limit, and keeps a filter for as long as
	// somebody polls it.
	maxFilterBytes = 32 << 20
	// leastFilterBytes is what a small filter counts as, which bounds their number.
	leastFilterBytes = 2 << 10
	// gatheringFilterBytes is the same for a filter of logs at a client that gathers its changes without a limit.
	gatheringFilterBytes = maxFilterBytes / 128
)

// filters are those that users have made through a chain's gateway. Many are abandoned, so a new one is never refused for lack of
// room: the one that was polled least recently makes way. That is usually one that the client has forgotten by itself.
type filters struct {
	mu    sync.Mutex
	known lru.BasicLRU[filterID, filter]
	bytes int
}

type filter struct {
	size     int
	criteria param // nil for one of blocks
}

// filterID is in JSON, as clients differ in its type.
type filterID string

func filterIDOf(id param) filterID { return filterID(*encoded(id)) }

func newFilters() *filters { return &filters{known: lru.NewBasicLRU[filterID, filter](math.MaxInt)} }

func (f *filters) add(id filterID, made filter) {
	f.mu.Lock()
	defer f.mu.Unlock()
	old, _ := f.known.Peek(id)
	f.known.Add(id, made)
	f.bytes += made.size - old.size
}

func (f *filters) polled(id filterID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.known.Get(id)
}

// criteriaOf is nil unless a filter of logs is known.
func (f *filters) criteriaOf(id filterID) param {
	f.mu.Lock()
	defer f.mu.Unlock()
	made, _ := f.known.Peek(id)
	return made.criteria
}

func (f *filters) remove(id filterID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	old, _ := f.known.Peek(id)
	f.known.Remove(id)
	f.bytes -= old.size
}

// inTheWay returns the next filter that has to make way for a new one of some size, or false if there is room.
func (f *filters) inTheWay(size int) (filterID, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	id, _, found := f.known.GetOldest()
	return id, found && f.bytes+size > maxFilterBytes
}

func (m *eth) NewFilter(ctx context.Context, criteria param) (json.RawMessage, error) {
	return m.installFilter(ctx, "eth_newFilter", criteria)
}

func (m *eth) NewBlockFilter(ctx context.Context) (json.RawMessage, error) {
	return m.installFilter(ctx, "eth_newBlockFilter", nil)
}

// installFilter makes room first, so that the client gets no further filter while it removes none. Only requests that run at the
// same time can exceed the limit.
func (s *server) installFilter(ctx context.Context, method string, criteria param) (id json.RawMessage, _ error) {
	size, err := s.sizeOfFilter(ctx, criteria)
	if err != nil {
		return nil, err
	}
	for old, full := s.filters.inTheWay(size); full; old, full = s.filters.inTheWay(size) {
		if _, err := s.removeFilter(ctx, old); !clientHasRun(err) {
			return nil, err
		}
	}
	// If the user hung up meanwhile, the client would have a filter that is not counted.
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	if err := s.chain.Ask(ctx, &id, method, criteria); err != nil {
		return nil, err
	}
	s.filters.add(filterIDOf(&id), filter{size, criteria})
	return id, nil
}

func (s *server) sizeOfFilter(ctx context.Context, criteria param) (int, error) {
	if criteria == nil {
		return leastFilterBytes, nil
	}
	gathers, err := unbounded.Logs(ctx, s.chain.Ask)
	if gathers {
		return max(len(*criteria), gatheringFilterBytes), nil
	}
	return max(len(*criteria), leastFilterBytes), err
}

var errNoCriteria = errors.New("filter not found: this node has not made it, or has forgotten it: make a new one")

// GetFilterLogs is a search like any other. A client that bounds none must not get the filter, which may have any range.
func (m *eth) GetFilterLogs(ctx context.Context, id param) (logs json.RawMessage, _ error) {
	inParts, err := unbounded.Logs(ctx, m.chain.Ask)
	if err != nil {
		return nil, err
	}
	if !inParts {
		err = m.chain.Ask(ctx, &logs, "eth_getFilterLogs", id)
		return logs, unbounded.ExplainRange(err)
	}
	criteria := m.filters.criteriaOf(filterIDOf(id))
	if criteria == nil {
		return nil, errNoCriteria
	}
	return m.chain.SearchLogs(ctx, criteria)
}

func (m *eth) UninstallFilter(ctx context.Context, id param) (json.RawMessage, error) {
	return m.removeFilter(ctx, filterIDOf(id))
}

// removeFilter goes on counting a filter unless the client has answered.
func (s *server) removeFilter(ctx context.Context, id filterID) (had json.RawMessage, _ error) {
	err := s.chain.Ask(ctx, &had, "eth_uninstallFilter", json.RawMessage(id))
	if clientHasRun(err) {
		s.filters.remove(id)
	}
	return had, err
}

// clientHasRun says whether a request has reached the client and was run. Some clients give an error for a filter that they no longer have.
func clientHasRun(err error) bool {
	_, byClient := errors.AsType[*gethrpc.JsonError](err)
	return err == nil || byClient && !transient(err)
}

// maxLostFilters is how many filters with a gap are remembered. Their client forgets them after minutes without a poll.
const maxLostFilters = 1 << 14

// errFilterLost begins as op-geth's error does, after which libraries make a new filter.
var errFilterLost = errors.New("filter not found: some of its changes were lost with a connection to the client: make a new one, and read the gap with eth_getLogs")

// GetFilterChanges never goes on after a gap. The client forgets the changes that it has sent, whether or not they arrive.
func (m *eth) GetFilterChanges(ctx context.Context, id param) (changes json.RawMessage, _ error) {
	m.filters.polled(filterIDOf(id))
	filter := crypto.Keccak256Hash(*encoded(id))
	if m.lostFilters.Contains(filter) {
		return nil, errFilterLost
	}
	err := m.link.guard(ctx, func(asking context.Context) error {
		err := m.link.call(asking, ctx, &changes, filterChanges, ethrpc.Given([]any{id}))
		if answerLost(err) {
			m.lostFilters.Add(filter, struct{}{})
		}
		return err
	})
	return changes, m.link.explain(filterChanges, err)
}

// answerLost says whether the client may have run a request that has failed.
func answerLost(err error) bool {
	if status, ok := errors.AsType[gethrpc.HTTPError](err); ok {
		return status.StatusCode >= http.StatusInternalServerError && status.StatusCode != http.StatusServiceUnavailable
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return failed.Op != "dial"
	}
	_, answered := errors.AsType[gethrpc.Error](err)
	return err != nil && !answered
}
