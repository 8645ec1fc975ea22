package bundlepool

import "github.com/ethereum/go-ethereum/common"

// Metrics counts what becomes of bundles. Its methods are called with the pool locked: they
// must not block, nor call it.
type Metrics interface {
	// BundleRefused: a bundle was not taken in, for a Reason.
	BundleRefused(reason string)
	// BundleBecame: a bundle has changed to a state.
	BundleBecame(s State)
}

// Watcher receives the bundles that have changed to another state. It is called while the pool is
// locked: it must not block, and must not ask the pool.
type Watcher interface {
	BundleChanged(hash common.Hash)
}

// settledWatcher is a Watcher that takes archived bundles which become safe by another way, as they can be very many.
type settledWatcher interface {
	BundlesSettled(hashes []common.Hash)
}

func (m *memory) reportSettled(hashes []common.Hash) {
	watcher, takesAll := m.cfg.Watcher.(settledWatcher)
	if !takesAll {
		for _, hash := range hashes {
			m.report(hash, Safe)
		}
		return
	}
	for range hashes {
		m.cfg.Metrics.BundleBecame(Safe)
	}
	watcher.BundlesSettled(hashes)
}

// NoMetrics drops everything.
type NoMetrics struct{}

func (NoMetrics) BundleRefused(string) {}
func (NoMetrics) BundleBecame(State)   {}
