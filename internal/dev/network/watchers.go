package network

import (
	"maps"
	"sync"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
)

// watchers are the subscriptions and filters that expect each of a chain's blocks.
type watchers struct {
	mu sync.Mutex
	// ends has a channel for each subscription, which op-geth closes with it, and nil for each filter.
	ends map[gethrpc.ID]<-chan error
}

func (w *watchers) add(id gethrpc.ID, end <-chan error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ends == nil {
		w.ends = map[gethrpc.ID]<-chan error{}
	}
	w.ends[id] = end
}

func (w *watchers) remove(id gethrpc.ID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.ends, id)
}

// any looks at the channels itself. A goroutine that waits for them could be later than the subscriber's next call.
func (w *watchers) any() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.ends, func(_ gethrpc.ID, end <-chan error) bool {
		select {
		case <-end:
			return true
		default:
			return false
		}
	})
	return len(w.ends) > 0
}
