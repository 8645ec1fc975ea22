package synccall_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// These rounds of TestGatewayIsLikeOneChain have subblocks, and clients in trouble.

// retried says whether viem asks again after an error.
func retried(err error) bool {
	if status, ok := errors.AsType[gethrpc.HTTPError](err); ok {
		return status.StatusCode == http.StatusTooManyRequests || status.StatusCode == http.StatusServiceUnavailable
	}
	return codeOf(err) == client.CodeRate
}

func codeOf(err error) int {
	if coded, ok := errors.AsType[gethrpc.Error](err); ok {
		return coded.ErrorCode()
	}
	return 0
}

// request is a read, by its method and params.
type request []any

func (o *twins) tell(format string, args ...any) {
	o.story = append(o.story, fmt.Sprintf(format, args...))
}

// ask returns what two chains can have in common of an answer.
func (o *twins) ask(chain uint64, r request) (string, error) {
	ctx, cancel := context.WithTimeout(o.ctx, pace.Hung())
	defer cancel()
	var result json.RawMessage
	if err := o.rpcOf(chain).Client().CallContext(ctx, &result, r[0].(string), r[1:]...); err != nil {
		return kind(err), err
	}
	switch r[0] {
	case "eth_estimateGas":
		return "some gas", nil
	case "debug_traceCall":
		var top struct{ Output, Error string }
		err := json.Unmarshal(result, &top)
		return fmt.Sprint(top), err
	case "eth_getLogs", "eth_getFilterChanges":
		var logs []types.Log
		err := json.Unmarshal(result, &logs)
		var lines []string
		for _, l := range logs {
			lines = append(lines, fmt.Sprint(l.Address, l.Topics))
		}
		slices.Sort(lines)
		return fmt.Sprint(lines), err
	}
	return string(result), nil
}

// answered requires the oracle's answer.
func (o *twins) answered(r request) {
	o.t.Helper()
	same(o, fmt.Sprint(r), func(chain uint64) string {
		out, _ := o.ask(chain, r)
		return out
	})
}

// answeredOrRetried requires the oracle's answer, or an error after which viem asks again. It says whether it was the answer.
func (o *twins) answeredOrRetried(r request) bool {
	o.t.Helper()
	got, err := o.ask(chainA, r)
	if retried(err) {
		return false
	}
	want, _ := o.ask(single, r)
	require.Equal(o.t, want, got, "%v: %v, after:\n%s", r, err, strings.Join(o.story, "\n"))
	return true
}

// persist asks until there is an answer.
func (o *twins) persist(chain uint64, r request) string {
	for {
		if out, err := o.ask(chain, r); !retried(err) {
			return out
		}
	}
}

var (
	anyRead    = []string{"eth_call", "eth_call", "eth_estimateGas", "debug_traceCall"}
	remoteApps = []common.Address{counts, fallsBack, fallsBack, refuses}
	// homeApps need no other chain, though one needs a query.
	homeApps = []common.Address{staysPut, strays}
)

func (o *twins) headNumber() hexutil.Uint64 { return hexutil.Uint64(o.rollups[single].head.Number) }

// drawRead needs chains that have settled.
func (o *twins) drawRead(methods []string, apps []common.Address) request {
	call := object{"from": o.users[o.rng.Intn(len(o.users))].Addr, "to": apps[o.rng.Intn(len(apps))]}
	method, blocks := methods[o.rng.Intn(len(methods))], []any{"latest", o.headNumber(), "pending"}
	if method == "debug_traceCall" {
		return request{method, call, blocks[o.rng.Intn(2)], object{"tracer": "callTracer"}}
	}
	return request{method, call, blocks[o.rng.Intn(3)]}
}

// insist sends again while the gateway says so.
func (o *twins) insist(tx order) {
	o.tell("%.2x sends nonce %d to %.2x", tx.from.Addr[:], tx.nonce, tx.to[:])
	same(o, "the answer", func(chain uint64) string {
		for {
			err := o.node.send(tx.signed(chain))
			if !slices.Contains([]int{client.CodeBusy, client.CodeUnavailable, client.CodeRate}, codeOf(err)) {
				return kind(err)
			}
		}
	})
	o.sent = append(o.sent, tx)
}

// heal ends a client's ailments, and waits until the gateway has noticed.
func (o *twins) heal(chain uint64) {
	o.tell("chain %d is well", chain)
	o.rollups[chain].wires.suffer(ailments{})
	for _, block := range []any{"latest", o.headNumber()} {
		wait.Until(o.t, func() bool { return o.answeredOrRetried(request{"eth_call", object{"to": counts}, block}) })
	}
	o.clock.AdvanceTime(time.Second) // after which it asks again what its client is
}

// grantAndRedeem returns a plain transaction, and another user's that is remote only after it.
func (o *twins) grantAndRedeem() (grant, redeem order) {
	grant, redeem = o.draw(o.users[0], 0, redeems), o.draw(o.users[1], 0, redeems)
	redeem.work = 2 + 2*uint64(o.rng.Uint32())
	grant.work = redeem.work + 1
	return grant, redeem
}

// dependOnConfirmed acts on the receipt of a subblock.
func (o *twins) dependOnConfirmed() {
	grant, redeem := o.grantAndRedeem()
	call := object{"from": redeem.from.Addr, "to": redeems, "data": hexutil.Bytes(redeem.call().Data)}
	o.answered(request{"eth_estimateGas", call, "pending"})
	o.send(grant)
	o.tell("a subblock")
	o.subblock()
	if o.rng.Intn(2) == 0 {
		o.answered(request{"eth_call", call, "pending"})
		o.answered(request{"eth_estimateGas", call, "pending"})
	}
	o.send(redeem)
	o.subblock()
	o.answered(request{"eth_call", object{"to": counts}, "pending"})
}

// hiccup reads, sends and follows logs, while clients refuse some requests.
func (o *twins) hiccup() {
	suffer := func(refuses bool) {
		for _, chain := range []uint64{chainA, chainB} {
			var a ailments
			if refuses {
				a.refuses = rand.New(rand.NewSource(o.rng.Int63()))
			}
			o.rollups[chain].wires.suffer(a)
		}
	}
	o.tell("the clients refuse some requests")
	suffer(true)
	logs, filters := object{"address": []common.Address{counts, staysPut}, "fromBlock": o.headNumber()}, map[uint64]any{}
	for _, chain := range []uint64{chainA, single} {
		filters[chain] = json.RawMessage(o.persist(chain, request{"eth_newFilter", logs}))
	}
	for range 40 {
		o.answeredOrRetried(o.drawRead(anyRead, slices.Concat(remoteApps, homeApps)))
	}
	for i := range 9 {
		o.insist(o.draw(o.users[i%3], uint64(i/3), counts, fallsBack, staysPut))
	}
	suffer(false)
	o.settle()
	suffer(true)
	same(o, "the logs", func(chain uint64) string { return o.persist(chain, request{"eth_getLogs", logs}) })
	same(o, "the filter", func(chain uint64) string { return o.persist(chain, request{"eth_getFilterChanges", filters[chain]}) })
	suffer(false)
	o.heal(chainA)
}

// hangUntilNoticed makes a request that waits for a chain, and lets time pass until it fails.
func (o *twins) hangUntilNoticed(chain uint64, r request) error {
	held, failed := &o.rollups[chain].wires.held, make(chan error, 1)
	before := held.Load()
	go func() {
		_, err := o.ask(chainA, r)
		failed <- err
	}()
	wait.Until(o.t, func() bool {
		if held.Load() > before {
			o.clock.AdvanceTime(200 * time.Millisecond)
		}
		return len(failed) > 0
	})
	return <-failed
}

func (o *twins) hungNeighbour() {
	o.tell("chain B hangs")
	called := o.rollups[chainB].wires
	called.suffer(ailments{hangs: make(chan struct{})})
	for _, block := range []any{"latest", o.headNumber()} {
		require.ErrorContains(o.t, o.hangUntilNoticed(chainB, request{"eth_call", object{"to": fallsBack}, block}), "429 Too Many")
	}
	const reads = 20
	before := called.held.Load()
	for range reads { // no time passes
		o.answeredOrRetried(o.drawRead(anyRead, remoteApps))
		o.answered(o.drawRead(anyRead, homeApps))
	}
	require.Less(o.t, called.held.Load()-before, int64(reads), "they fail at once")
	o.send(o.draw(o.users[0], 0, staysPut))
	o.heal(chainB)
}

func (o *twins) hungClient() {
	o.tell("chain A hangs")
	o.rollups[chainA].wires.suffer(ailments{hangs: make(chan struct{})})
	require.ErrorContains(o.t, o.hangUntilNoticed(chainA, request{"eth_blockNumber"}), "503 Service")
	for range 5 {
		o.answeredOrRetried(o.drawRead(anyRead, remoteApps))
	}
	o.heal(chainA)
}

func (o *twins) restartingClient() {
	chain := []uint64{chainA, chainB}[o.rng.Intn(2)]
	o.tell("the client of chain %d restarts", chain)
	o.rollups[chain].wires.suffer(ailments{away: true})
	for range 10 {
		o.answeredOrRetried(o.drawRead(anyRead, remoteApps))
		if chain != chainA {
			o.answered(o.drawRead(anyRead, homeApps))
		}
	}
	tx := o.draw(o.users[0], 0, fallsBack)
	if err := o.node.send(tx.signed(chainA)); err != nil {
		require.Equal(o.t, client.CodeUnavailable, codeOf(err), "%v", err)
	}
	o.heal(chain)
	o.send(tx)
}

// laggingClients lack the block on which a transaction and a read depend.
func (o *twins) laggingClients() {
	grant, redeem := o.grantAndRedeem()
	before := uint64(o.headNumber())
	o.send(grant)
	o.send(o.draw(o.users[2], 0, counts))
	o.settle()
	o.tell("the clients lag")
	o.rollups[chainB].wires.suffer(ailments{lagsAt: before})
	o.answeredOrRetried(request{"eth_call", object{"to": counts}, "latest", object{grant.from.Addr.Hex(): object{"nonce": "0x9"}}})
	o.heal(chainB)
	o.rollups[chainA].wires.suffer(ailments{lagsAt: before})
	o.answeredOrRetried(request{"eth_call", object{"to": counts}, "latest"})
	o.send(redeem)
	o.heal(chainA)
}

// setAside has chain B confirm a write, in a slot that simulations do not hear of.
func (o *twins) setAside() {
	o.tell("chain B is set aside")
	o.rollups[chainB].watched.SetAside(true)
	o.open()
	write := o.draw(o.users[0], 0, counter)
	write.from = wallets[len(wallets)-1] // whose nonce is not compared
	require.NoError(o.t, errors.Join(o.node.send(write.signed(chainB)), o.node.send(write.signed(single))))
	o.block()
	require.NotNil(o.t, o.receipt(write.signed(chainB)))
	for range 10 {
		o.answeredOrRetried(o.drawRead(anyRead, remoteApps))
		o.answered(o.drawRead(anyRead, homeApps))
	}
	o.rollups[chainB].watched.SetAside(false)
	o.open()
}

// throttled has a batcher leave a chain no room, where there may be a subblock already.
func (o *twins) throttled() {
	chain := o.rollups[[]uint64{chainA, chainB}[o.rng.Intn(2)]]
	throttle := func(bytes uint64) {
		require.NoError(o.t, engine.Throttle(o.ctx, chain.Engine(), bytes, bytes, time.Hour))
	}
	o.tell("chain %s is throttled", chain.ID)
	throttle(1)
	for range 5 {
		o.answered(o.drawRead([]string{"eth_call", "debug_traceCall"}, remoteApps))
		o.answeredOrRetried(o.drawRead([]string{"eth_estimateGas"}, remoteApps))
	}
	throttle(0)
	if o.clients != oldRelease { // which then has only the sealed state
		o.send(o.draw(o.users[0], 0, counts))
		o.subblock()
		throttle(1)
		o.answered(request{"eth_call", object{"to": counts}, "pending"})
		throttle(0)
	}
}
