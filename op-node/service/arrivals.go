package service

import (
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/arrivals"
)

// arrivalsBytes is the size of a file of arrivals: about half a million bundles.
const arrivalsBytes = 64 << 20

// arrivalsWaiting is the number of arrivals that are queued while the disk does not answer.
const arrivalsWaiting = 16384

var errDiskSlow = errors.New("the disk does not keep up")

// recordArrivals returns a function that records the arrival of a bundle in a file. Bundles are accepted even if
// that fails.
func (b *bundleStore) recordArrivals(path string) (func(common.Hash), error) {
	file, err := arrivals.Record(path, arrivalsBytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flags.Arrivals.Name, err)
	}
	write := func(a arrivals.Arrival) error { return b.troubles.Written("arrivals", file.Note(a)) }
	note, stop := inBackground(write, func(bundle common.Hash, err error) {
		b.log.Warn("The arrival of a bundle is not kept", "bundle", bundle, "err", err)
	})
	b.closers = append(b.closers, func() error {
		stop()
		return file.Close()
	})
	return note, nil
}

// inBackground returns a function that queues arrivals for write. It does not wait for the disk, because the
// bundle pool calls it with its lock held, for which slots wait. stop returns when all queued arrivals are written.
func inBackground(write func(arrivals.Arrival) error, failed func(bundle common.Hash, err error)) (note func(common.Hash), stop func()) {
	waiting, closing, written := make(chan arrivals.Arrival, arrivalsWaiting), make(chan struct{}), make(chan struct{})
	next := func(a arrivals.Arrival) {
		if err := write(a); err != nil {
			failed(a.Hash, err)
		}
	}
	go func() {
		defer close(written)
		for {
			select {
			case a := <-waiting:
				next(a)
			case <-closing:
				for len(waiting) > 0 {
					next(<-waiting)
				}
				return
			}
		}
	}()
	note = func(bundle common.Hash) {
		select {
		case waiting <- arrivals.Arrival{Time: clock.SystemClock.Now().UTC(), Hash: bundle}:
		default:
			failed(bundle, errDiskSlow)
		}
	}
	return note, func() {
		close(closing)
		<-written
	}
}
