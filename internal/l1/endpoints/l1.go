package endpoints

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math/big"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/client"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/tcp"
)

const (
	// maxLag is by how many blocks an endpoint may be behind the newest head. Blocks reach nodes at different times.
	maxLag = 2
	// retryTime is the least time between two checks of an endpoint that calls have failed at.
	retryTime = time.Second
	// maxMessage bounds an answer over WebSocket. The receipts of a full block exceed go-ethereum's default.
	maxMessage = 1 << 30
)

// L1Config configures the endpoints of L1's RPC.
type L1Config struct {
	URLs []string
	// ChainID and Block identify L1. Each is optional.
	ChainID *big.Int
	Block   eth.BlockID
	// Poll is how often each endpoint is asked for its head. One that has subscriptions also announces it.
	Poll  time.Duration
	Clock clock.Clock
	// Dial connects to an endpoint. The default is go-ethereum's.
	Dial func(ctx context.Context, url string) (*rpc.Client, error)
}

// L1 is L1's RPC over several endpoints. It implements client.RPC, without subscriptions: see Heads.
type L1 struct {
	cfg   L1Config
	all   []*endpoint
	heads chan struct{}
	tried chan struct{} // closed when an endpoint has answered, or all have failed to
	stop  context.CancelFunc
	ended sync.WaitGroup

	mu sync.Mutex // guards the endpoints' fields
}

type endpoint struct {
	State
	url    string
	failed chan struct{} // a call has failed

	client   client.RPC // nil until it is dialed
	probed   bool
	verified bool // it has named the right chain
	head     *types.Header
}

var _ client.RPC = (*L1)(nil)

// OpenL1 starts to watch the endpoints. It waits for none of them.
func OpenL1(cfg L1Config) *L1 {
	if cfg.Dial == nil {
		cfg.Dial = func(ctx context.Context, url string) (*rpc.Client, error) {
			return rpc.DialOptions(ctx, url, tcp.WebSocket(), rpc.WithWebsocketMessageSizeLimit(maxMessage))
		}
	}
	ctx, stop := context.WithCancel(context.Background())
	l := &L1{cfg: cfg, heads: make(chan struct{}, 1), tried: make(chan struct{}), stop: stop}
	for i, name := range Names(cfg.URLs) {
		l.all = append(l.all, &endpoint{State: State{Name: name}, url: cfg.URLs[i], failed: make(chan struct{}, 1)})
	}
	for _, e := range l.all {
		l.ended.Go(func() { l.watch(ctx, e) })
	}
	return l
}

// Close ends the watch and the connections.
func (l *L1) Close() {
	l.stop()
	l.ended.Wait()
}

// watch checks an endpoint at each poll, at each head that it announces, and after a call has failed there.
func (l *L1) watch(ctx context.Context, e *endpoint) {
	var sub ethereum.Subscription
	var lost <-chan error
	announced := make(chan *types.Header)
	for ctx.Err() == nil {
		wait := l.cfg.Poll
		if !l.probe(ctx, e) {
			wait = min(wait, probeTime)
		} else if sub == nil {
			asked, cancel := context.WithTimeout(ctx, probeTime)
			if s, err := e.client.Subscribe(asked, "eth", announced, "newHeads"); err == nil { // fails at once over HTTP
				sub = s
				lost = s.Err()
			}
			cancel()
		}
		timer := l.cfg.Clock.NewTimer(wait)
		select {
		case <-timer.Ch():
		case <-announced:
		case <-lost:
			sub = nil
			lost = nil
			_ = l.cfg.Clock.SleepCtx(ctx, retryTime)
		case <-e.failed:
			_ = l.cfg.Clock.SleepCtx(ctx, min(wait, retryTime))
		case <-ctx.Done():
		}
		timer.Stop()
	}
	if e.client != nil {
		e.client.Close()
	}
}

// probe finds out how an endpoint is doing, and says whether it has told its head.
func (l *L1) probe(ctx context.Context, e *endpoint) bool {
	// Only heads that were known before the question count, as the endpoints are asked at different times.
	newest := l.newest()
	head, fault := l.ask(ctx, e)
	if fault == "" && head.Number.Uint64()+maxLag < newest {
		fault = Lags
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e.Fault = fault
	e.head = head
	e.probed = true
	select {
	case <-l.tried:
	default:
		if head != nil || !slices.ContainsFunc(l.all, func(e *endpoint) bool { return !e.probed }) {
			close(l.tried)
		}
	}
	signal(l.heads)
	return head != nil
}

// ask returns an endpoint's head. Its chain is checked again after each fault: another node may have taken its address.
func (l *L1) ask(ctx context.Context, e *endpoint) (*types.Header, Fault) {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	if e.client == nil {
		c, err := l.cfg.Dial(ctx, e.url)
		if err != nil {
			return nil, Away
		}
		l.mu.Lock()
		e.client = client.NewBaseRPCClient(c)
		l.mu.Unlock()
	}
	if e.head == nil {
		right, err := l.identify(ctx, e.client)
		switch {
		case err == nil:
			l.mu.Lock()
			e.verified = right
			l.mu.Unlock()
			if !right {
				return nil, Foreign
			}
		case e.Fault == Foreign:
			return nil, Foreign
		case len(l.all) > 1:
			return nil, Away
		}
	}
	var head *types.Header
	if err := e.client.CallContext(ctx, &head, "eth_getBlockByNumber", "latest", false); err != nil || head == nil {
		return nil, Away
	}
	return head, ""
}

// identify says whether an endpoint serves L1. One that lacks the known block may still sync, or have pruned it.
func (l *L1) identify(ctx context.Context, c client.RPC) (bool, error) {
	var id hexutil.Big
	if err := c.CallContext(ctx, &id, "eth_chainId"); err != nil {
		return false, err
	}
	if l.cfg.ChainID != nil && l.cfg.ChainID.Cmp(id.ToInt()) != 0 {
		return false, nil
	}
	var block *struct{ Hash common.Hash }
	if l.cfg.Block.Hash != (common.Hash{}) {
		err := c.CallContext(ctx, &block, "eth_getBlockByNumber", hexutil.Uint64(l.cfg.Block.Number), false)
		if _, answered := errors.AsType[rpc.Error](err); err != nil && !answered {
			return false, err
		}
	}
	return block == nil || block.Hash == l.cfg.Block.Hash, nil
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// newest is the number of the highest head.
func (l *L1) newest() (number uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.all {
		if e.head != nil {
			number = max(number, e.head.Number.Uint64())
		}
	}
	return number
}

// States says how the endpoints are doing, in the order of the list.
func (l *L1) States() (states []State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.all {
		states = append(states, e.State)
	}
	return states
}

// usable returns copies of the endpoints that a call tries, in their order. An only endpoint need not have named its chain.
func (l *L1) usable() (out []endpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var known []endpoint
	var states []State
	for _, e := range l.all {
		if e.probed && e.client != nil && (e.verified || len(l.all) == 1) {
			known = append(known, *e)
			states = append(states, e.State)
		}
	}
	for _, i := range preferred(states) {
		out = append(out, known[i])
	}
	return out
}

// Head is the head of the endpoint in use, nil if none has told it when it was last asked.
func (l *L1) Head() *types.Header {
	if usable := l.usable(); len(usable) > 0 {
		return usable[0].head
	}
	return nil
}

// Heads tells one reader that Head may have changed.
func (l *L1) Heads() <-chan struct{} { return l.heads }

// Answers says whether Head has one. After OpenL1 it waits until that is known.
func (l *L1) Answers(ctx context.Context) bool {
	select {
	case <-l.tried:
	case <-ctx.Done():
	}
	return l.Head() != nil
}

// URL is the address of the endpoint in use, for clients that dial by themselves. It is empty if there is none.
func (l *L1) URL(ctx context.Context) string {
	l.Answers(ctx)
	if usable := l.usable(); len(usable) > 0 {
		return usable[0].url
	}
	return ""
}

// errNull is that an endpoint has answered null for something that another may have.
var errNull = errors.New("the endpoint does not have it")

// try makes a call at one endpoint after the other, until it succeeds. The error is the first one's, unless one has answered null.
func (l *L1) try(ctx context.Context, call func(e *endpoint) error) (first error) {
	l.Answers(ctx)
	null := false
	for _, e := range l.usable() {
		if null && e.head == nil { // it may hang, and null is an answer already
			continue
		}
		err := call(&e)
		if err == nil {
			return nil
		}
		if errors.Is(err, errNull) {
			null = true
		} else if _, answered := errors.AsType[rpc.Error](err); !answered && e.head != nil {
			signal(e.failed)
		}
		if first == nil {
			first = withoutURL(err)
		}
		if ctx.Err() != nil {
			break
		}
	}
	if null {
		return nil
	}
	return cmp.Or(first, ErrNoEndpoint)
}

// take decodes an endpoint's answer. A node answers null for what it has pruned, but also for a block that is yet to come.
func (e *endpoint) take(answer json.RawMessage, result any, method string, args []any) error {
	if result != nil {
		if err := json.Unmarshal(answer, result); err != nil {
			return err
		}
	}
	if string(answer) == "null" && (method != "eth_getBlockByNumber" || len(args) > 0 && e.hasPassed(args[0])) {
		return errNull
	}
	return nil
}

// hasPassed says whether a block is named by a number up to the endpoint's head.
func (e *endpoint) hasPassed(block any) bool {
	var number hexutil.Uint64
	text, _ := json.Marshal(block)
	return json.Unmarshal(text, &number) == nil && e.head != nil && uint64(number) <= e.head.Number.Uint64()
}

func (l *L1) CallContext(ctx context.Context, result any, method string, args ...any) error {
	return l.try(ctx, func(e *endpoint) error {
		var answer json.RawMessage
		if err := e.client.CallContext(ctx, &answer, method, args...); err != nil {
			return err
		}
		return e.take(answer, result, method, args)
	})
}

// BatchCallContext asks each further endpoint only for what is still missing.
func (l *L1) BatchCallContext(ctx context.Context, batch []rpc.BatchElem) error {
	var open []*rpc.BatchElem
	for i := range batch {
		open = append(open, &batch[i])
	}
	answered := false
	err := l.try(ctx, func(e *endpoint) (first error) {
		calls, answers := make([]rpc.BatchElem, len(open)), make([]json.RawMessage, len(open))
		for i, call := range open {
			calls[i] = rpc.BatchElem{Method: call.Method, Args: call.Args, Result: &answers[i]}
		}
		if err := e.client.BatchCallContext(ctx, calls); err != nil {
			return err
		}
		var missing []*rpc.BatchElem
		for i, call := range open {
			err := calls[i].Error
			if err == nil {
				err = e.take(answers[i], call.Result, call.Method, call.Args)
			}
			if err == nil || errors.Is(err, errNull) {
				call.Error = nil
			} else if !answered {
				call.Error = err
			}
			if err != nil {
				missing, first = append(missing, call), cmp.Or(first, err)
			}
		}
		open, answered = missing, true
		return first
	})
	if answered {
		return nil // each call has its own error
	}
	return err
}

func (l *L1) Subscribe(context.Context, string, any, ...any) (ethereum.Subscription, error) {
	return nil, rpc.ErrNotificationsUnsupported
}

// Best returns the URL of a list that a short-lived client should dial: the first that answers and does not lag, among
// those of the chain that the first to answer serves. Without one, it is the first of the list.
func Best(ctx context.Context, list string) string {
	urls := Split(list)
	if len(urls) == 1 {
		return urls[0]
	}
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	answers := make([]struct {
		chain, head hexutil.Uint64
		err         error
	}, len(urls))
	var asked sync.WaitGroup
	for i := range urls {
		a := &answers[i]
		asked.Go(func() {
			var c *rpc.Client
			if c, a.err = rpc.DialContext(ctx, urls[i]); a.err == nil {
				defer c.Close()
				a.err = errors.Join(c.CallContext(ctx, &a.chain, "eth_chainId"), c.CallContext(ctx, &a.head, "eth_blockNumber"))
			}
		})
	}
	asked.Wait()
	best := 0
	for i, a := range answers {
		if b := answers[best]; a.err == nil && (b.err != nil || a.chain == b.chain && a.head > b.head+maxLag) {
			best = i
		}
	}
	return urls[best]
}
