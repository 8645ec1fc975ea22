package calltree

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// chain has block 1, and none of its states.
type chain struct {
	unbounded bool // its tracers
	outage    error
	txs       []eth.Data
	receipts  types.Receipts
	sealedAt  time.Time
	err       error
	hangs     bool
	trace     *client.Frame
	step      *sequence.Step // nil: the ledger has pruned it
}

func (c *chain) Following(sequence.ChainID, common.Hash) (*ledger.Record, error) {
	if c.step == nil {
		return nil, ledger.ErrNotFound
	}
	c.step.Chain, c.step.Transactions = 901, [][]byte{c.txs[0]}
	return &ledger.Record{Subblocks: []*sequence.Subblock{{Steps: []sequence.Step{*c.step}}}}, nil
}

func (c *chain) add(call engine.Call, succeeds bool) common.Hash {
	tx := types.NewTx(&types.DynamicFeeTx{Nonce: uint64(len(c.txs)), To: &call.To, Data: call.Data})
	raw, _ := tx.MarshalBinary()
	r := &types.Receipt{TxHash: tx.Hash()}
	if succeeds {
		r.Status, r.Logs = 1, []*types.Log{{}}
	}
	c.txs, c.receipts = append(c.txs, raw), append(c.receipts, r)
	return tx.Hash()
}

func (c *chain) Find(ctx context.Context, hashes []common.Hash) ([]engine.Found, error) {
	if c.hangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if slices.ContainsFunc(c.receipts, func(r *types.Receipt) bool { return r.TxHash == hashes[0] }) {
		return []engine.Found{{Block: 1}}, nil
	}
	return []engine.Found{{Raw: []byte{1}}}, nil // as in the mempool
}

func (c *chain) Block(context.Context, uint64) (engine.BlockInfo, error) {
	if time.Now().Before(c.sealedAt) {
		return engine.BlockInfo{}, engine.ErrNotFound
	}
	return engine.BlockInfo{Number: 1, Time: 100}, nil
}

func (c *chain) Payload(context.Context, common.Hash) (*eth.ExecutionPayloadEnvelope, error) {
	return &eth.ExecutionPayloadEnvelope{ExecutionPayload: &eth.ExecutionPayload{Transactions: c.txs}}, nil
}

func (c *chain) Receipts(context.Context, common.Hash) (types.Receipts, error) {
	return c.receipts, c.err
}

func (c *chain) CallContext(_ context.Context, result any, method string, _ ...any) error {
	if c.outage != nil {
		return c.outage
	}
	if method == "debug_traceMemory" {
		if c.unbounded {
			return &client.Error{Code: -32601}
		}
		return nil
	}
	if c.trace == nil {
		return errors.New("geth.internal has no such state")
	}
	*result.(*client.Frame) = *c.trace
	return nil
}

func twoChains() (a, b *chain, _ *Reader) {
	a, b = new(chain), new(chain)
	return a, b, NewReader(map[uint64]Chain{901: {a, a}, 902: {b, b}}, a, time.Now, log.NewLogger(log.DiscardHandler()))
}

var sender, target = common.Address{1}, common.Address{2}

func request(router synccall.Router, data []byte) []byte {
	if router == synccall.First {
		return slices.Concat([]byte{0}, sender[:], target[:], data)
	}
	return slices.Concat(sender[:], target[:], make([]byte, 5), data)
}

// write is a plan of one call. All have the same ID.
func write(router synccall.Router, result byte) *synccall.Plan {
	return &synccall.Plan{Router: router, Places: []synccall.Place{{Chain: 901, Number: 1}, {Chain: 902, Number: 1}}, Tape: []synccall.Hop{
		{Kind: synccall.Call, To: 1, Request: request(router, []byte{1})}, {Kind: synccall.Return, Result: []byte{result}},
	}}
}

func carrier(t *testing.T, p *synccall.Plan, place int) engine.Call {
	in := &intent.Intent{Version: 2 * uint64(p.Router), User: sender, Calls: []intent.Call{{ChainID: 901, To: target, Value: common.Big2, Data: []byte{9}}}}
	c, err := p.Carrier(in, place)
	require.NoError(t, err)
	return c
}

func TestNoTraceAtAnUnboundedClient(t *testing.T) {
	a, _, r := twoChains()
	hash := a.add(engine.Call{To: target, Data: []byte{9}}, true)
	a.trace, a.unbounded = &client.Frame{Type: "CALL", Output: []byte{1}}, true
	e, err := r.Execution(t.Context(), hash)
	require.NoError(t, err)
	require.Contains(t, e.Untraced, "--shared-sequencer.rpc.trusted")
	require.Empty(t, e.Calls[0].Output)
	require.False(t, MayBeTracedLater(e))
}

func TestEveryPartLeadsToAll(t *testing.T) {
	a, b, r := twoChains()
	bracket, first, second := write(synccall.Second, 0), write(synccall.First, 1), write(synccall.Second, 2)
	opening, closing, err := bracket.Bracket(sender)
	require.NoError(t, err)
	// Anybody can send a copy of a carrier, which fails.
	strangers := []common.Hash{b.add(carrier(t, bracket, 1), false), a.add(opening, false), a.add(engine.Call{To: target, Data: opening.Data}, true)}
	for i, hashes := range [][]common.Hash{
		{a.add(opening, true), a.add(engine.Call{To: target, Data: []byte{9}}, true), a.add(closing, true), b.add(carrier(t, bracket, 1), true)},
		{a.add(carrier(t, first, 0), true), b.add(carrier(t, first, 1), true)},
		{a.add(carrier(t, second, 0), true), b.add(carrier(t, second, 1), true)},
	} {
		for _, hash := range hashes {
			e, err := r.Execution(t.Context(), hash)
			require.NoError(t, err)
			var found []common.Hash
			var roles []string
			for _, tx := range e.Transactions {
				found, roles = append(found, tx.Hash), append(roles, tx.Role)
			}
			require.Equal(t, hashes, found)
			want := call(902, sender, target, nil, []byte{1})
			want.Output = []byte{byte(i)}
			require.Equal(t, []client.Frame{want}, e.Hops)
			require.Equal(t, "the client of chain 901 gave no trace: it needs the debug API, and the state of block 0", e.Untraced)
			require.False(t, MayBeTracedLater(e))
			a.outage = rpc.HTTPError{StatusCode: http.StatusTooManyRequests}
			refused, err := r.Execution(t.Context(), hash)
			require.NoError(t, err)
			require.True(t, MayBeTracedLater(refused))
			a.outage = nil
			if i == 0 {
				require.Equal(t, []string{"open", "user", "close", "join"}, roles)
				require.Equal(t, "0x09", e.Calls[0].Input.String())
				continue
			}
			require.Equal(t, []string{"start", "join"}, roles)
			require.Equal(t, []client.Frame{call(901, sender, target, big.NewInt(2), []byte{9})}, e.Calls)
		}
	}
	for _, hash := range strangers {
		e, err := r.Execution(t.Context(), hash)
		require.NoError(t, err)
		require.Len(t, e.Transactions, 1)
		require.Equal(t, "user", e.Transactions[0].Role)
		require.Empty(t, e.Hops)
	}
}

func TestChainsThatCannotBeRead(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b, r := twoChains()
		trace := func(hash common.Hash) error {
			_, err := r.Execution(t.Context(), hash)
			synctest.Wait()
			return err
		}
		plan := write(synccall.First, 0)
		start, plain := a.add(carrier(t, plan, 0), true), a.add(engine.Call{}, true)
		require.ErrorIs(t, trace(common.Hash{}), ErrUnknown)
		require.ErrorContains(t, trace(start), "block 1 of chain 902 lacks its carrier")
		b.add(carrier(t, plan, 1), true)
		b.sealedAt = time.Now().Add(maxTime + time.Second)
		require.ErrorContains(t, trace(start), "not sealed yet")
		require.NoError(t, trace(start), "it is sealed meanwhile")
		b.err = engine.ErrPruned
		require.ErrorContains(t, trace(start), "has pruned block 1")
		b.err = errors.New("dial geth.internal")
		require.EqualError(t, trace(start), "the client of chain 902 does not answer: try again")

		b.hangs = true
		require.NoError(t, trace(plain))
		require.ErrorContains(t, trace(common.Hash{}), "chain 902 does not answer")
		for range maxRunning + maxWaiting {
			go r.Execution(t.Context(), common.Hash{})
		}
		synctest.Wait()
		began := time.Now()
		require.ErrorIs(t, trace(plain), ErrBusy)
		require.Zero(t, time.Since(began))
	})
}

func TestLargeTraceIsCut(t *testing.T) {
	a, _, r := twoChains()
	hash := a.add(engine.Call{}, true)
	for over := range 2 {
		a.trace = &client.Frame{Type: "CALL", Input: make([]byte, maxBytes+over), Calls: make([]client.Frame, maxFrames-1+over), RevertReason: "\x1b[2J"}
		e, err := r.Execution(t.Context(), hash)
		require.NoError(t, err)
		f := e.Calls[0]
		require.Len(t, f.Input, maxBytes)
		require.Len(t, f.Calls, maxFrames-1)
		require.Equal(t, over > 0, f.Truncated)
		require.EqualValues(t, over, f.Omitted)
		require.Empty(t, f.RevertReason)
	}
}

// A random tree comes back from its tape.
func TestHops(t *testing.T) {
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		plan := &synccall.Plan{Places: []synccall.Place{{Chain: 0}, {Chain: 1}, {Chain: 2}, {Chain: 3}}}
		var grow func(waiting ...uint8) []client.Frame
		grow = func(waiting ...uint8) (out []client.Frame) {
			for len(plan.Tape) < 30 && rng.IntN(4) > 0 {
				h := synccall.Hop{Kind: []synccall.Kind{synccall.Call, synccall.Read, synccall.Fail}[rng.IntN(3)], Depth: uint8(len(waiting) - 1), To: uint8(rng.IntN(4))}
				if slices.Contains(waiting, h.To) || h.Kind == synccall.Call && h.Depth > 0 {
					continue
				}
				f := call(uint64(h.To), sender, target, nil, fmt.Append(nil, rng.Int()))
				h.Request, f.Output = request(synccall.First, f.Input), fmt.Append(nil, rng.Int())
				if h.Kind == synccall.Call {
					plan.Tape = append(plan.Tape, h)
					f.Calls = grow(h.To)
					plan.Tape = append(plan.Tape, synccall.Hop{Kind: synccall.Return, To: waiting[0], Result: f.Output})
				} else {
					h.Result = f.Output
					plan.Tape = append(plan.Tape, h)
					f.Calls = grow(append(slices.Clone(waiting), h.To)...)
				}
				switch h.Kind {
				case synccall.Read:
					f.Type = "STATICCALL"
				case synccall.Fail:
					f.Error = "execution reverted"
				}
				out = append(out, f)
			}
			return out
		}
		want := grow(0)
		decoded, err := synccall.DecodePlan(plan.Encode())
		require.NoError(t, err, seed)
		got, err := hops(decoded)
		require.NoError(t, err, seed)
		require.Equal(t, want, got, seed)
	}
}

func TestOnlyWhoBypassedTheGatewayIsSentThere(t *testing.T) {
	slipped := &sequence.Step{Sync: true, Reason: &sequence.Reason{Chain: 901, Data: ErrorData("slippage")}}
	a, _, r := twoChains()
	hash := a.add(engine.Call{}, false)
	for step, want := range map[*sequence.Step]string{
		slipped: "slippage$", {}: "use the chain's gateway", {Sync: true}: "no record of why", nil: "no record of why",
	} {
		refused := client.Frame{Type: "CALL", To: intent.RouterV2, Error: "execution reverted", Output: notInExecution}
		a.step, a.trace = step, new(refused)
		a.trace.To, a.trace.Calls = target, []client.Frame{refused}
		e, err := r.Execution(t.Context(), hash)
		require.NoError(t, err)
		require.Regexp(t, want, e.Calls[0].RevertReason)
		require.Regexp(t, want, e.Calls[0].Calls[0].RevertReason)
		require.Equal(t, step == slipped, e.Abort != nil)
	}
	a.step, a.trace = slipped, nil
	e, err := r.Execution(t.Context(), hash)
	require.NoError(t, err)
	require.Equal(t, "slippage", e.Calls[0].RevertReason, "also without the block's state")
}
