package gateway

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/relays"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
)

// These trials need only a client's standard methods, at several times the cost of the engine's. They serve reads on an unpatched
// client, and everything on one that is not this node's engine, or is the op-geth of an earlier release.
//
// An error is transient, or the client's refusal to run the call. Either leaves the verdict unknown.

// listTime is the default of Config.ListTime: about what one eth_call can take anyway.
const listTime = 250 * time.Millisecond

var latestTag, pendingTag = encoded("latest"), encoded("pending")

// overrides are those of eth_call.
type overrides map[common.Address]map[string]any

func (o overrides) with(account common.Address, field, value string) overrides {
	out := overrides{}
	maps.Copy(out, o)
	out[account] = map[string]any{}
	maps.Copy(out[account], o[account])
	out[account][field] = value
	return out
}

func (s *server) head(ctx context.Context) (number hexutil.Uint64, _ error) {
	err := s.chain.Ask(ctx, &number, "eth_blockNumber")
	return number, err
}

// tryAtClient tries a transaction after its sender's earlier ones, or alone if some are missing.
func (s *server) tryAtClient(ctx context.Context, tx *signed, at standing) (trial, error) {
	t, agreed := trial{standing: at}, s.Head(s.chain.ID)
	head, err := s.head(ctx)
	if err != nil {
		return t, err
	}
	next, err := s.chain.Nonce(ctx, tx.from, head)
	if err != nil {
		return t, err
	}
	t.farAhead = tx.Nonce() > next+maxEarlier
	var earlier []*types.Transaction
	if tx.Nonce() > next && !t.farAhead && !t.othersAtSequencer {
		pooled, _ := s.mempool(ctx, tx.from) // without them the trial is not exact
		earlier, next = s.queue(tx.from, pooled, next, tx.Nonce())
	}
	t.evidence, t.failure = s.tryNext(ctx, callsOf(tx, earlier), head, nil) // what cannot be tried goes to the sequencer
	t.early = next < tx.Nonce() || uint64(head) < agreed.Number
	t.exact = t.exact && !t.early
	if !t.exact && t.selfSufficient {
		t.selfSufficient = s.findsItsCode(ctx, tx)
	}
	return t, nil
}

// callsOf returns a transaction as a call, after its sender's earlier ones.
func callsOf(tx *signed, earlier []*types.Transaction) (calls []ethrpc.Call) {
	for _, each := range earlier {
		calls = append(calls, ethrpc.NewCall(tx.from, each))
	}
	return append(calls, tx.call)
}

func (s *server) findsItsCode(ctx context.Context, tx *signed) bool {
	if tx.To() == nil || len(tx.Data()) == 0 {
		return true
	}
	var code hexutil.Bytes
	return s.chain.Ask(ctx, &code, "eth_getCode", tx.To(), pendingTag) == nil && len(code) > 0
}

// tryNext tries the last of some calls as a transaction of the next block. No standard method has all of its state: a simulation
// has that block's time and the earlier calls, and an access list has the agreed subblocks.
func (s *server) tryNext(ctx context.Context, calls []ethrpc.Call, head hexutil.Uint64, state overrides) (evidence, error) {
	hasSubblocks := s.Head(s.chain.ID).HasSubblocks
	listed, unlisted := s.tryRun(ctx, calls[len(calls)-1], pendingTag, state)
	if listed.reached || transient(unlisted) {
		return listed, unlisted
	}
	next := map[string]any{"time": hexutil.Uint64(s.Rollups[s.chain.ID].TimestampForBlock(uint64(head) + 1))}
	simulated, err := s.simulate(ctx, within(maxGas, calls...), head, state, next)
	if hasSubblocks && !listed.exact {
		simulated.exact = false
	}
	if simulated.reached || simulated.selfSufficient || transient(err) {
		return simulated, err
	}
	listed.exact = listed.exact && len(calls) == 1
	return listed, unlisted
}

// tryRun is tryAt with the gas of an eth_call. It first has that of a transaction, which every client takes.
func (s *server) tryRun(ctx context.Context, call ethrpc.Call, block param, state overrides) (evidence, error) {
	e, err := s.tryAt(ctx, call, block, state, maxGas)
	if err != nil {
		return e, err
	}
	return s.tryHeavier(ctx, e, call, block, state)
}

// tryHeavier tries a call again if a trial with maxGas may have ended for lack of gas.
func (s *server) tryHeavier(ctx context.Context, e evidence, call ethrpc.Call, block param, state overrides) (evidence, error) {
	getsMore := call.Gas == 0 || call.Gas > maxGas
	if e.reached || !getsMore || !synccall.Strains(e.gasUsed, uint64(maxGas)) {
		return e, nil
	}
	heavy, err := s.tryAt(ctx, call, block, state, synccall.MaxReadGas)
	if err != nil && !transient(err) && !errors.Is(err, errSlowList) { // the client tries no more than that
		return e, nil
	}
	return heavy, err
}

// tryAt runs a call in a block with at most some gas, and looks for synccall.Want in its access list. op-geth repeats a call until
// that list settles, which code can prevent. So a slow one is simulated instead, as is one that the client does not list.
func (s *server) tryAt(ctx context.Context, call ethrpc.Call, block param, state overrides, most hexutil.Uint64) (evidence, error) {
	charges := s.charges.Load()
	e, err := s.listFunded(ctx, call, block, state, most, charges)
	if !charges && relays.LacksFunds(err) {
		if call.Value == nil || call.Value.ToInt().Sign() == 0 {
			s.charges.Store(true)
		}
		e, err = s.listFunded(ctx, call, block, state, most, true)
	}
	if err == nil || transient(err) {
		return e, err
	}
	e, failure := s.simulateAt(ctx, call, block, state, most)
	if failure != nil && errors.Is(err, errSlowList) {
		failure = errors.Join(errSlowList, failure)
	}
	return e, failure
}

// simulateAt stands in for an access list.
func (s *server) simulateAt(ctx context.Context, call ethrpc.Call, block param, state overrides, most hexutil.Uint64) (evidence, error) {
	missesSubblocks := false
	if ethrpc.Names(block, gethrpc.PendingBlockNumber) { // it cannot be built on
		block = latestTag
		missesSubblocks = s.Head(s.chain.ID).HasSubblocks
	}
	var header map[string]any
	if most > maxGas { // the chain's blocks may have less
		header = map[string]any{"gasLimit": most}
	}
	e, err := s.simulate(ctx, within(most, call), block, state, header)
	e.exact = e.exact && !missesSubblocks
	return e, err
}

// within returns calls without fees, and with at most some gas each.
func within(gas hexutil.Uint64, calls ...ethrpc.Call) []ethrpc.Call {
	calls = slices.Clone(calls)
	for i := range calls {
		calls[i].Gas = min(cmp.Or(calls[i].Gas, gas), gas)
		calls[i].GasPrice = nil
	}
	return calls
}

// listPrice is above any base fee.
var listPrice = big.NewInt(params.Ether)

func (s *server) listFunded(ctx context.Context, call ethrpc.Call, block param, state overrides, most hexutil.Uint64, charges bool) (evidence, error) {
	args, err := s.listArgs(ctx, call, block, state, most, charges)
	if err != nil {
		return evidence{}, err
	}
	return s.list(ctx, args...)
}

// listArgs gives a client that charges for a list just those fees on top of the sender's balance, which code can read.
func (s *server) listArgs(ctx context.Context, call ethrpc.Call, block param, state overrides, most hexutil.Uint64, charges bool) ([]any, error) {
	call.Gas, call.GasPrice = min(2*min(cmp.Or(call.Gas, most), most)+100_000, most), nil // the list itself costs gas
	if charges {
		var balance hexutil.Big
		if given, ok := state[call.From]["balance"].(string); !ok || balance.UnmarshalText([]byte(given)) != nil {
			if err := s.chain.Ask(ctx, &balance, "eth_getBalance", call.From, block); err != nil {
				return nil, err
			}
		}
		call.GasPrice = (*hexutil.Big)(listPrice)
		wei := fees.For(uint64(call.Gas), listPrice)
		if wei.Add(wei, balance.ToInt()).BitLen() <= 256 {
			state = state.with(call.From, "balance", hexutil.EncodeBig(wei))
		}
	}
	return []any{call, block, state}, nil
}

// accessList is the result of eth_createAccessList.
type accessList struct {
	AccessList types.AccessList
	GasUsed    hexutil.Uint64
	Error      string
}

func (l accessList) evidence() evidence {
	return evidence{exact: true, reached: synccall.Insists(l.AccessList), selfSufficient: l.Error == "", gasUsed: uint64(l.GasUsed)}
}

var errSlowList = errors.New("the access list takes too long")

func (s *server) list(ctx context.Context, args ...any) (evidence, error) {
	const method = "eth_createAccessList"
	var out accessList
	brief, cancel := context.WithTimeout(ctx, cmp.Or(s.ListTime, listTime))
	defer cancel()
	err := s.link.guard(brief, func(asking context.Context) error { return s.link.call(asking, brief, &out, method, args) })
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return evidence{}, errSlowList
	case err != nil:
		return evidence{}, s.link.explain(method, err)
	}
	return out.evidence(), nil
}

// simulate runs calls in order after a block, twice: once with code at synccall.Want that burns its gas, so that any which gets
// there uses more.
func (s *server) simulate(ctx context.Context, calls []ethrpc.Call, block any, state overrides, header any) (evidence, error) {
	var runs [2][]struct {
		Calls []struct{ GasUsed, Status hexutil.Uint64 }
	}
	for i, code := range []string{"0x00", "0xfe"} {
		next := map[string]any{"calls": calls, "blockOverrides": header, "stateOverrides": state.with(synccall.Want, "code", code)}
		if err := s.chain.Ask(ctx, &runs[i], "eth_simulateV1", map[string]any{"blockStateCalls": []any{next}}, block); err != nil {
			return evidence{}, err
		}
		if len(runs[i]) != 1 || len(runs[i][0].Calls) != len(calls) {
			return evidence{}, errors.New("eth_simulateV1 has not answered for each call")
		}
	}
	ran := runs[0][0].Calls
	last := len(ran) - 1
	hadGasLeft := ran[last].GasUsed < calls[last].Gas // else it has used all both times
	reached := !slices.Equal(ran, runs[1][0].Calls)
	return evidence{exact: hadGasLeft, reached: reached, selfSufficient: ran[last].Status == 1, gasUsed: uint64(ran[last].GasUsed)}, nil
}
