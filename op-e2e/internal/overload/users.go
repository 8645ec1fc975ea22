package overload

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/caller"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/target"
)

// tick is how often the sends that are due leave.
const tick = 5 * time.Millisecond

// user is a wallet on one chain. It has one send under way at most, and repeats in its next turn one that was not accepted.
type user struct {
	devnet.Account
	caller caller.Caller
	chain  uint64
	busy   atomic.Bool

	nonce uint64
	call  []byte // nil: the last transaction was accepted
	hash  common.Hash
}

type outcome int

const (
	accepted outcome = iota
	refused
	unanswered
)

// send is one turn of a user, with its library's retries.
type send struct {
	began, ended time.Time
	hash         common.Hash
	outcome      outcome
}

// crowd is all users. One goroutine calls offer, and any may read.
type crowd struct {
	node    *target.Node
	users   []*user
	next    int // counts the users that were asked
	begun   int // sends
	sending sync.WaitGroup
	retries atomic.Int64

	mu    sync.Mutex
	ended []send
}

func newCrowd(n *target.Node) *crowd {
	c := &crowd{node: n}
	for _, account := range n.Traders {
		for _, chain := range n.Chains {
			i := len(c.users)
			by := caller.Caller{Address: caller.User(i), Library: caller.OfWallet(i / len(n.Chains)), Retries: &c.retries}
			c.users = append(c.users, &user{Account: account, caller: by, chain: chain, nonce: n.FirstNonce})
		}
	}
	return c
}

// offer begins sends at a rate, whatever becomes of them. They go on until ctx ends. A turn is left out if all users are busy.
func (c *crowd) offer(ctx context.Context, rate float64, d time.Duration) {
	began := time.Now()
	for turns := 0; time.Since(began) < d && generator.Sleep(ctx, tick); {
		for due := int(rate * time.Since(began).Seconds()); turns < due; turns++ {
			u := c.idleUser()
			if u == nil {
				turns = due
				break
			}
			i := c.begun
			c.begun++
			c.sending.Go(func() { c.turn(ctx, u, i) })
		}
	}
}

// idleUser marks the one that it returns as busy.
func (c *crowd) idleUser() *user {
	for range c.users {
		u := c.users[c.next%len(c.users)]
		c.next++
		if u.busy.CompareAndSwap(false, true) {
			return u
		}
	}
	return nil
}

func (c *crowd) turn(ctx context.Context, u *user, i int) {
	defer u.busy.Store(false)
	if u.call == nil {
		tx := c.node.Work(u.chain, u.Address, i)
		tx.Nonce = u.nonce
		signed := must.Get(u.Sign(tx))
		u.nonce++
		u.hash = signed.Hash()
		u.call = fmt.Appendf(nil, `{"jsonrpc":"2.0","id":1,"method":"eth_sendRawTransaction","params":["%#x"]}`, must.Get(signed.MarshalBinary()))
	}
	s := send{began: time.Now(), hash: u.hash}
	s.outcome = u.post(ctx, c.node.Gateway(u.chain))
	if s.outcome == accepted {
		u.call = nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s.ended = time.Now()
	c.ended = append(c.ended, s)
}

func (u *user) post(ctx context.Context, url string) outcome {
	req := must.Get(http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(u.call)))
	req.Header.Set("Content-Type", "application/json")
	res, err := u.caller.RoundTrip(req)
	if err != nil {
		return unanswered
	}
	defer res.Body.Close()
	answer, _ := io.ReadAll(res.Body) // it is in memory
	// The two errors are for a transaction that has arrived, though its sender got no answer then.
	for _, sign := range []string{`"result"`, "already known", "nonce too low"} {
		if bytes.Contains(answer, []byte(sign)) {
			return accepted
		}
	}
	return refused
}

// sends are those that have ended, in that order.
func (c *crowd) sends() []send {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clip(c.ended)
}
