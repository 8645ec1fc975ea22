package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
	"github.com/gorilla/websocket"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// manner is how a visitor leaves.
type manner int

const (
	polite    manner = iota // ends its subscriptions and filters, and closes its connections
	forgetful               // only closes its connections
	impatient               // hangs up on its calls, and resets its connections
	manners
)

// visitor has a new account and new connections.
type visitor struct {
	*set
	account devnet.Account
	manner  manner
	sockets bool // it also makes its calls over WebSocket
	rng     *rand.Rand
	http    *http.Client
	clients []*rpc.Client
	goodbye []func() // of a polite one

	mu          sync.Mutex
	connections []*net.TCPConn
	left        bool
}

func (s *set) newVisitor(number int) *visitor {
	v := &visitor{set: s, account: devnet.MustFresh(), manner: manner(number) % manners, sockets: number%2 == 0, rng: rand.New(rand.NewPCG(s.Seed, uint64(number)))}
	v.http = &http.Client{Transport: &http.Transport{DialContext: v.dial}}
	return v
}

func (v *visitor) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.left { // the dial has outlived its call
		return nil, errors.Join(net.ErrClosed, c.Close())
	}
	v.connections = append(v.connections, c.(*net.TCPConn))
	return c, nil
}

// visit returns an error only if it could not be made. Failed calls go to the tally.
func (v *visitor) visit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pace.Hung())
	defer cancel()
	defer v.leave()
	stops, err := v.itinerary(ctx)
	if err != nil {
		return fmt.Errorf("preparing a visit: %w", err)
	}
	v.watch(ctx)
	for _, at := range stops {
		if err := v.stopAt(ctx, at); err != nil {
			return fmt.Errorf("connecting to %s: %w", at.name, err)
		}
	}
	if v.manner != impatient {
		generator.Sleep(ctx, 2*time.Second) // for notifications
	}
	return nil
}

func (v *visitor) leave() {
	if v.manner == polite {
		for _, say := range v.goodbye {
			say()
		}
	}
	v.mu.Lock()
	v.left = true
	for _, c := range v.connections {
		if v.manner == impatient {
			_ = c.SetLinger(0) // it may be closed already
		}
		c.Close()
	}
	v.mu.Unlock()
	for _, c := range v.clients {
		c.Close()
	}
}

func (v *visitor) connect(ctx context.Context, url string) (*rpc.Client, error) {
	c, err := rpc.DialOptions(ctx, url, rpc.WithHTTPClient(v.http), rpc.WithWebsocketDialer(websocket.Dialer{NetDialContext: v.dial}))
	if err == nil {
		v.clients = append(v.clients, c)
	}
	return c, err
}

func (v *visitor) stopAt(ctx context.Context, at endpoint) error {
	caller, err := v.connect(ctx, at.url)
	if err != nil {
		return err
	}
	if len(at.subscriptions) > 0 {
		socket, err := v.connect(ctx, strings.Replace(at.url, "http", "ws", 1))
		if err != nil {
			return err
		}
		for _, c := range at.subscriptions {
			v.subscribe(ctx, at, socket, c)
		}
		if v.sockets {
			caller = socket
		}
	}
	for _, c := range at.filters {
		v.filter(ctx, at, caller, c)
	}
	for _, c := range at.calls {
		v.ask(ctx, at, caller, c, nil)
	}
	return nil
}

func (v *visitor) ask(ctx context.Context, at endpoint, caller *rpc.Client, c call, result any) {
	if v.manner == impatient {
		patience := time.Duration(float64(200*time.Microsecond) * math.Pow(100, v.rng.Float64()))
		ctx, hangUp := context.WithTimeout(ctx, patience)
		defer hangUp()
		_ = caller.CallContext(ctx, result, c.method, c.params...) // most get no answer
		return
	}
	v.tally.note(fmt.Sprintf("%s at %s", c.name(), at.name), c.judge(caller.CallContext(ctx, result, c.method, c.params...)))
}

// subscribe leaves the notifications to the RPC client, which drops them.
func (v *visitor) subscribe(ctx context.Context, at endpoint, socket *rpc.Client, c call) {
	var id string
	v.ask(ctx, at, socket, c, &id)
	if id != "" {
		end := served(strings.Replace(c.method, "_subscribe", "_unsubscribe", 1), id)
		v.goodbye = append(v.goodbye, func() { v.ask(ctx, at, socket, end, nil) })
	}
}

func (v *visitor) filter(ctx context.Context, at endpoint, caller *rpc.Client, c call) {
	var id string
	v.ask(ctx, at, caller, c, &id)
	v.ask(ctx, at, caller, served("eth_getFilterChanges", id), nil)
	if c.method == "eth_newFilter" {
		v.ask(ctx, at, caller, served("eth_getFilterLogs", id), nil)
	}
	if v.manner != polite {
		v.tally.abandonFilter()
	}
	v.goodbye = append(v.goodbye, func() { v.ask(ctx, at, caller, served("eth_uninstallFilter", id), nil) })
}

// watch opens the pages and the Subblocks stream.
func (v *visitor) watch(ctx context.Context) {
	for name, url := range v.pages() {
		v.tally.note(name, v.get(ctx, url))
	}
	dialer := websocket.Dialer{NetDialContext: v.dial}
	stream, resp, err := dialer.DialContext(ctx, fmt.Sprintf("ws://127.0.0.1:%d/%d", v.operators[0].streams, home), nil)
	v.tally.note("the Subblocks stream", err)
	if err != nil {
		return
	}
	resp.Body.Close()
	v.goodbye = append(v.goodbye, func() {
		v.tally.note("closing the Subblocks stream", stream.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")))
	})
}

// get reads only the beginning, as a stream of events has no end.
func (v *visitor) get(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := v.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	_, err = io.Copy(io.Discard, io.LimitReader(resp.Body, 16))
	return err
}
