package stream

import (
	"time"

	"github.com/ethereum/go-ethereum/common"
)

// One batch can make hours of bundles safe. At once, their events would overflow every queue and end all subscriptions.
// So they wait in a list of their own, and go out a few at a time.
const (
	settledAtOnce = 32
	settledPause  = 10 * time.Millisecond
	maxSettled    = 1 << 20
)

// BundlesSettled is BundleChanged for any number of old bundles that have become safe.
func (f *Feed) BundlesSettled(hashes []common.Hash) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case len(f.subs) == 0:
	case len(f.settled)+len(hashes) > maxSettled:
		f.settled, f.missed = nil, true
	default:
		if len(f.settled) == 0 {
			f.settledDue.Reset(0)
		}
		f.settled = append(f.settled, hashes...)
	}
}

// deliverSettled passes on the next few.
func (f *Feed) deliverSettled() {
	f.mu.Lock()
	next := f.settled[:min(len(f.settled), settledAtOnce)]
	f.settled = f.settled[len(next):]
	if len(f.settled) > 0 {
		f.settledDue.Reset(settledPause)
	} else {
		f.settled = nil
	}
	f.mu.Unlock()
	for _, hash := range next {
		f.deliver(hash)
	}
}
