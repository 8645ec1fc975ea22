package excess

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"golang.org/x/sync/errgroup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/soak"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/strangers"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/wallet"
)

func pick[T any](n *Node, among ...T) T { return among[n.dice.IntN(len(among))] }

// requests has one for each method of op-node's public port. The soak's TestVisitorsUseEveryMethod fails if one is missing.
func (n *Node) requests(ctx context.Context) ([]strangers.Request, error) {
	all, err := soak.PublicRequests(n.operator)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(r strangers.Request) bool { return r.URL == n.client })
	for i, r := range all {
		if strings.Contains(r.URL, wallet.Path) {
			all[i].URL = n.wallet
		}
	}
	var filter string
	err = result(ctx, &filter, n.gateway, callOf("eth_newFilter", object{"fromBlock": "0x0"}))
	for _, method := range []string{"eth_getFilterChanges", "eth_getFilterLogs", "eth_uninstallFilter", "eth_unsubscribe"} {
		all = append(all, strangers.Request{URL: n.gateway, Method: method, Params: []any{filter}})
	}
	return append(all, strangers.Request{URL: n.sequencer, Method: "sharedseq_unsubscribe", Params: []any{filter}}), err
}

// EveryMethod sends each as it is, and with large params in every carriage.
func (n *Node) EveryMethod(ctx context.Context) error {
	requests, err := n.requests(ctx)
	if err != nil {
		return err
	}
	callers, ctx := errgroup.WithContext(ctx)
	callers.SetLimit(16)
	sent := 0
	ask := func(by carriage, r strangers.Request, params []any) {
		sent++
		callers.Go(func() error {
			_, err := n.ask(ctx, by, r.URL, call{r.Method, params})
			return err
		})
	}
	for _, r := range requests {
		for _, by := range []carriage{overHTTP, overHTTP.times(2), overSocket, overSocket.times(2)} {
			if by.socket && r.URL == n.wallet {
				continue
			}
			ask(by, r, r.Params)
			for range 2 {
				ask(by, r, n.inflate(r.Params, 35<<10)) // a batch of these is not yet a large request
			}
		}
	}
	for range 4 {
		r := pick(n, requests...)
		ask(carriage{socket: r.URL != n.wallet && pick(n, false, true)}, r, n.inflate(r.Params, 1<<20))
	}
	err = callers.Wait()
	n.reportPeaks(fmt.Sprintf("%d requests to %d methods", sent, len(requests)))
	return err
}

// inflate puts a value of about some bytes at a drawn place of the params.
func (n *Node) inflate(params []any, bytes int) []any {
	var plain []any
	if err := json.Unmarshal(must.Get(json.Marshal(params)), &plain); err != nil || len(plain) == 0 {
		return []any{n.large(nil, bytes)}
	}
	i := n.dice.IntN(len(plain))
	plain[i] = n.within(plain[i], bytes)
	return plain
}

func (n *Node) within(value any, bytes int) any {
	list, _ := value.([]any)
	fields, _ := value.(object)
	switch {
	case len(list)+len(fields) == 0 || n.dice.IntN(5) == 0:
		return n.large(value, bytes)
	case len(list) > 0:
		i := n.dice.IntN(len(list))
		list[i] = n.within(list[i], bytes)
	default:
		name := pick(n, slices.Sorted(maps.Keys(fields))...)
		fields[name] = n.within(fields[name], bytes)
	}
	return value
}

// large takes the place of a value.
func (n *Node) large(usual any, bytes int) any {
	if list, ok := usual.([]any); ok && len(list) > 0 && pick(n, false, true) {
		return slices.Repeat(list, 1+bytes/len(must.Get(json.Marshal(list))))
	}
	digits, depth := strings.Repeat("7f", bytes/2), 5000
	decimal := strings.Repeat("9", bytes)
	return pick[any](n,
		"0x"+digits, decimal, json.RawMessage(decimal), json.RawMessage("1e"+decimal), object{digits: 1}, make([]any, bytes/5),
		json.RawMessage(strings.Repeat("[", depth)+strings.Repeat("]", depth)), "0x"+strings.Repeat("f", 16), "0x"+strings.Repeat("f", 64), nil,
	)
}

// heavy is a call with a large answer.
type heavy struct {
	url string
	call
}

// heavies are those of each kind: they take different ways through the node.
func (n *Node) heavies() map[string][]heavy {
	s, tracer := n.subjects, object{"tracer": "callTracer"}
	ends := func(bytes int) object {
		if contract := pick(n, returner, reverter, explainer); contract != explainer {
			return ending(contract, bytes)
		}
		return ending(explainer, bytes/4)
	}
	there := devnet.There(home, devnet.Tx{Chain: away, To: pick(n, returner, reverter), Data: word(100_000)})
	remote := object{"from": n.rich.Address, "to": there.To, "data": hexutil.Bytes(there.Data)}
	at := func(url string, calls ...call) (all []heavy) {
		for _, c := range calls {
			all = append(all, heavy{url, c})
		}
		return all
	}
	return map[string][]heavy{
		"calls": at(n.gateway, callOf("eth_call", ends(4e6), "latest"), callOf("eth_call", ends(4e5), "pending"),
			callOf("eth_estimateGas", ending(reverter, 2e6)), callOf("sharedseq_callOn", hexutil.Uint64(home), ends(4e6), "latest")),
		"traces": at(n.gateway, callOf("debug_traceCall", ends(2e6), "latest", tracer), callOf("debug_traceTransaction", s.tx, tracer),
			callOf("debug_traceBlockByHash", s.block, tracer), callOf("debug_traceBlockByNumber", s.number, tracer), simulation(returner, 200_000, 20)),
		"reads": at(n.gateway, callOf("eth_getLogs", object{"blockHash": s.block}), callOf("eth_getBlockReceipts", s.number), callOf("eth_getTransactionReceipt", s.tx)),
		"simulations": slices.Concat(at(n.gateway, callOf("eth_call", remote, "latest"), callOf("debug_traceCall", remote, "latest", tracer)),
			at(n.sequencer, callOf("sharedseq_call", object{"chainId": home, "from": common.Address{1}, "to": reverter, "data": word(1e6), "version": 2}))),
		"the sequencer's reads": at(n.sequencer, callOf("sharedseq_getBundle", s.bundle), callOf("sharedseq_traceTransaction", s.tx)),
		"wallets":               at(n.wallet, callOf("eth_call", ends(4e6), "latest"), callOf("eth_getLogs", object{"blockHash": s.block})),
	}
}

// Crowds sends one for each kind of heavy call. Their answers would be several gigabytes, and many callers are slow to read, or leave.
func (n *Node) Crowds(ctx context.Context) error {
	kinds := n.heavies()
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		if err := awaitServed(ctx, kinds[kind]); err != nil {
			return fmt.Errorf("before a crowd of %s: %w", kind, err)
		}
		if err := n.crowd(ctx, kind, kinds[kind]); err != nil {
			return fmt.Errorf("a crowd of %s: %w", kind, err)
		}
		if err := awaitServed(ctx, kinds[kind]); err != nil { // nothing stays held
			return fmt.Errorf("after a crowd of %s: %w", kind, err)
		}
	}
	return nil
}

const crowdSize = 40

func (n *Node) crowd(ctx context.Context, kind string, calls []heavy) error {
	var (
		callers errgroup.Group
		mu      sync.Mutex
		codes   = map[int]int{}
	)
	began := time.Now()
	for i := range crowdSize {
		h := calls[i%len(calls)]
		by := carriage{batch: pick(n, 0, 0, 2), readsIn: pick(n, 0, 3*time.Second, 3*time.Second), hangsUp: n.dice.IntN(8) == 0}
		if h.url != n.wallet && pick(n, false, true) {
			by.socket, by.messages = true, 15
		}
		callers.Go(func() error {
			o, err := n.ask(ctx, by, h.url, h.call)
			mu.Lock()
			defer mu.Unlock()
			for _, a := range o.answers {
				codes[a.code]++
			}
			return err
		})
	}
	if generator.Sleep(ctx, 2*time.Second) { // the crowd is there, and the slow ones have yet to read
		if err := result(ctx, nil, n.gateway, callOf("eth_blockNumber")); err != nil {
			n.noteSlow(began, fmt.Errorf("beside a crowd of %s: %w", kind, err))
		}
	}
	if err := callers.Wait(); err != nil {
		return err
	}
	n.reportPeaks(fmt.Sprintf("%s in %v, answers by code %v", kind, time.Since(began).Round(time.Second), codes))
	return nil
}

// awaitServed returns when each call has had its answer.
func awaitServed(ctx context.Context, calls []heavy) error {
	ctx, cancel := context.WithTimeout(ctx, pace.Hung())
	defer cancel()
	for _, h := range calls {
		if err := devnet.WaitFor(ctx, h.method+" to be served", func(ctx context.Context) (bool, error) {
			o, err := overHTTP.send(ctx, h.url, h.call)
			if err == nil && o.count(0)+o.count(codeReverted) == 0 {
				err = fmt.Errorf("it got %v", o)
			}
			return err == nil, err
		}); err != nil {
			return err
		}
	}
	return nil
}
