package stock

import (
	"context"
	"encoding/json"
	"time"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/tcp"
)

// idleAfter is how long a pool has to be empty before a subscription takes the place of the polls.
const idleAfter = 3 * time.Second

// doorbell tells of the first transaction after a quiet time. Over HTTP there is none, and the polls go on.
type doorbell struct {
	addr  string
	quiet time.Time // since when the pool is empty

	// All are nil while it is not installed.
	listens <-chan struct{} // closed once the client has confirmed the subscription
	rung    <-chan struct{} // closed by a transaction, and by any failure
	stop    context.CancelFunc

	trusted bool // the next poll begins after the subscription
}

// watches takes the outcome of a poll, and says whether no further one is needed until the bell rings.
func (d *doorbell) watches(ctx context.Context, empty bool) bool {
	switch {
	case !empty:
		d.remove()
	case d.trusted:
		return true
	case d.stop != nil:
		select {
		case <-d.listens:
			d.trusted = true
		default:
		}
	case time.Since(d.quiet) >= idleAfter:
		d.install(ctx)
	}
	return false
}

func (d *doorbell) install(ctx context.Context) {
	listens, rung := make(chan struct{}), make(chan struct{})
	d.listens, d.rung = listens, rung
	ctx, d.stop = context.WithCancel(ctx)
	go func(addr string) {
		defer close(rung)
		awaitTransaction(ctx, addr, func() { close(listens) })
	}(d.addr)
}

func (d *doorbell) remove() {
	if d.stop != nil {
		d.stop()
	}
	*d = doorbell{addr: d.addr, quiet: time.Now()}
}

// awaitTransaction has a connection of its own, whose end also ends the subscription.
func awaitTransaction(ctx context.Context, addr string, listens func()) {
	setup, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	c, err := rpc.DialOptions(setup, addr, tcp.WebSocket())
	if err != nil {
		return
	}
	defer c.Close()
	hashes := make(chan json.RawMessage)
	sub, err := c.EthSubscribe(setup, hashes, "newPendingTransactions")
	if err != nil {
		return
	}
	listens()
	select {
	case <-hashes:
	case <-sub.Err():
	case <-ctx.Done():
	}
}
