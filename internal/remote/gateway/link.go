package gateway

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"sync/atomic"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/segmentio/encoding/json"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ration"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/pulse"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

const (
	// askTime bounds a request to a client, as op-geth's own server does.
	askTime = 30 * time.Second
	// clientPatience is for how long a client may answer nothing, before its users fail at once.
	clientPatience = 5 * time.Second
)

// A client limits neither how many requests it works on at once, nor their memory, and its blocks wait behind them. So users' calls
// take places, in each chain's client.

// tracePlaces are for tracers and for simulations of many calls, which keep what every frame or call was given or has returned.
const tracePlaces = 4

// usualPlaces is how many each of the other kinds has. More would add nothing but a queue for the processor.
func usualPlaces() int { return runtime.GOMAXPROCS(0) + 2 }

// refusalPauses come before further tries of a request that got HTTP 429, and so has not run. One answer of the gateway can take
// dozens of requests, and no library retries a send.
var refusalPauses = []time.Duration{10 * time.Millisecond, 40 * time.Millisecond, 150 * time.Millisecond}

var clientsHTTP = &http.Client{Transport: ethrpc.Transport}

// link carries users' requests to one chain's client. Its limits are its own, so that no chain's trouble takes from another.
type link struct {
	chain   ethrpc.Chain // asks through this link
	url     string
	running context.Context // ends when the gateway stops
	pulse   *pulse.Watch
	waiting chan struct{} // has an element for each request. Each takes a descriptor, and one WebSocket can make any number
	held    *heldAnswers
	paced   atomic.Int64 // answers that go at their users' pace

	calls, simple, traces, trials *ration.Places
	// unbounded is the one place for simulations at a client that does not bound their answers.
	unbounded *ration.Places
	// reads are for the methods whose answers can have megabytes. Logs have their own, as a search can be long.
	reads map[string]*ration.Places
}

func newLink(running context.Context, cfg *Config, id sequence.ChainID) *link {
	terms, asking := ration.Terms{Proxied: cfg.Proxied, Kind: kindUnknown}, int(ethrpc.MaxAsking())/len(cfg.Clients)
	l := &link{
		running: running, url: cfg.Clients[id].httpURL, waiting: make(chan struct{}, asking), held: newHeldAnswers(ration.MaxHeld, terms),
		calls: ration.NewPlaces("calls", usualPlaces(), asking, terms), traces: ration.NewPlaces("traces and simulations", tracePlaces, asking, terms),
		trials: ration.NewPlaces("trials of heavy transactions", usualPlaces(), asking, terms),
		simple: ration.NewPlaces("simple calls", simplePlaces, asking, terms),
	}
	logs := ration.NewPlaces("searches for logs", usualPlaces(), asking, terms)
	blocks := ration.NewPlaces("reads of blocks and receipts", usualPlaces(), asking, terms)
	l.reads = map[string]*ration.Places{
		"eth_getLogs": logs, "eth_getFilterLogs": logs,
		"eth_getBlockByNumber": blocks, "eth_getBlockByHash": blocks, "eth_getBlockReceipts": blocks, "eth_getTransactionReceipt": blocks,
		filterChanges: blocks,
	}
	l.chain = ethrpc.Chain{ID: id, RPC: l, OwnTimeout: true, Tips: cfg.Tips, Log: cfg.Log}
	l.chain.Searches = ration.NewPlaces("wide searches for logs", ethrpc.SearchPlaces, asking, terms)
	l.unbounded = ration.NewPlaces("simulations", 1, asking, ration.Terms{Proxied: true, Kind: kindUnknown})
	l.pulse = pulse.New(running, cfg.Clock, clientPatience, cfg.Clients[id].ping)
	return l
}

func (c *Client) ping(ctx context.Context) { _ = c.CallContext(ctx, nil, "eth_blockNumber") }

// CallContext returns the client's own errors as they are.
func (l *link) CallContext(ctx context.Context, out any, method string, args ...any) error {
	asked, answered := l.outlasting(ctx, method)
	defer answered()
	return l.explain(method, l.guard(asked, func(asking context.Context) error { return l.call(asking, ctx, out, method, args) }))
}

// guard applies the chain's limits to a request.
func (l *link) guard(ctx context.Context, request func(context.Context) error) error {
	select {
	case l.waiting <- struct{}{}:
		defer func() { <-l.waiting }()
	default:
		return tryAgain(kindBusy, client.CodeUnavailable, "too many requests wait for this node's clients: try again later, or use another node")
	}
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	return l.pulse.Do(ctx, request)
}

// pass is ethrpc.Chain.Read within a place.
func (l *link) pass(ctx context.Context, in *ration.Places, method string, args ...any) (out json.RawMessage, _ error) {
	err := in.Do(ctx, func() error { return l.chain.Ask(ctx, &out, method, args...) })
	return out, err
}

// explain returns what a user may know of an error, and whether another try can help.
func (l *link) explain(method string, err error) error {
	if _, answered := errors.AsType[gethrpc.Error](err); err == nil || answered {
		return err
	}
	kind := kindClientDown
	switch status, _ := errors.AsType[gethrpc.HTTPError](err); {
	case errors.Is(err, pulse.ErrSilent): // the node reports that once, and not for each user
		return tryAgain(kind, client.CodeUnavailable, "the public RPC of chain %s does not answer %s", l.chain.ID, method)
	case status.StatusCode == http.StatusTooManyRequests, errors.Is(err, context.DeadlineExceeded):
		kind = kindBusy
	case status.StatusCode/100 == 4:
		kind = kindClientRefuses
	}
	return tryAgain(kind, client.CodeUnavailable, "%v", l.chain.Public(method, err))
}

func appendRequest(body []byte, id json.RawMessage, method string, args []any) ([]byte, error) {
	body, err := json.Append(fmt.Appendf(body, `{"jsonrpc":"2.0","id":%s,"method":%q,"params":`, id, method), append([]any{}, args...), 0)
	return append(body, '}'), err
}

// post returns a response with a status of success.
func (l *link) post(ctx context.Context, body []byte) (*http.Response, error) {
	for pauses := refusalPauses; ; pauses = pauses[1:] {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, l.url, bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		request.Header.Set("Content-Type", "application/json")
		response, err := clientsHTTP.Do(request)
		if err != nil || response.StatusCode/100 == 2 {
			return response, err
		}
		why, _ := io.ReadAll(io.LimitReader(response.Body, 200))
		response.Body.Close()
		if response.StatusCode != http.StatusTooManyRequests || len(pauses) == 0 {
			return nil, gethrpc.HTTPError{StatusCode: response.StatusCode, Status: response.Status, Body: why}
		}
		time.Sleep(pauses[0])
	}
}

// reply is a client's answer to one call.
type reply struct {
	Result json.RawMessage
	Error  *gethrpc.JsonError
}

func decodeAnswer(text []byte, out any) error {
	var answer reply
	if _, err := json.Parse(text, &answer, json.DontCopyRawMessage); err != nil {
		return err
	}
	return answer.decode(out)
}

func (answer reply) decode(out any) error {
	switch raw, isRaw := out.(*json.RawMessage); {
	case answer.Error != nil:
		return answer.Error
	case len(answer.Result) == 0:
		return gethrpc.ErrNoResult
	case isRaw:
		*raw = answer.Result
		return nil
	default:
		return json.Unmarshal(answer.Result, out)
	}
}
