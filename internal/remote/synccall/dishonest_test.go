package synccall_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// plan is for the next transactions of the open blocks, with any tape.
func (w *world) plan(in *intent.Intent, tape ...synccall.Hop) *synccall.Plan {
	p := &synccall.Plan{Router: w.way.router(), Digest: in.Digest(), Time: uint64(slot), Gas: uint32(in.Gas), Tape: tape}
	if w.way == bracketed {
		p.Digest = crypto.Keccak256Hash(w.subject(in).Tx.Raw)
	}
	for _, id := range in.Chains {
		p.Places = append(p.Places, w.nextPlace(id))
	}
	return w.fitted(in, p)
}

func (w *world) nextPlace(chain uint64) synccall.Place {
	logs, _ := w.check.Logs(sequence.ChainID(chain))
	return synccall.Place{Chain: chain, Number: w.session(chain).Header().Number, LogIndex: uint32(logs)}
}

// fitted gives a bracket's plan the log index that its close would have, as a cheat must.
func (w *world) fitted(in *intent.Intent, p *synccall.Plan) *synccall.Plan {
	if w.way == bracketed {
		defer w.mark()()
		for _, st := range w.steps(in, p)[:sequence.BracketClose] {
			w.execute(chainA, st.Transactions...)
		}
		p.Places[0].LogIndex = uint32(len(w.logs[chainA]))
	}
	return p
}

// honestPlan is what a leader finds.
func (w *world) honestPlan(in *intent.Intent) *synccall.Plan {
	w.t.Helper()
	if w.way == bracketed {
		return w.search(w.subject(in), chainA)
	}
	return w.search(w.subject(in), in.Chains...)
}

func (w *world) search(s synccall.Subject, known ...uint64) *synccall.Plan {
	w.t.Helper()
	d := &synccall.Discovery{Subject: s, From: operator.Addr, Plan: synccall.Plan{Time: uint64(slot)}}
	d.Reach = func(_ context.Context, chain uint64) (synccall.Place, error) { return w.nextPlace(chain), nil }
	d.Probe = func(ctx context.Context, chain uint64, call engine.Call) (engine.Probed, error) {
		return engine.Probe(ctx, w.session(chain), call)
	}
	for _, id := range known {
		d.Plan.Places = append(d.Plan.Places, w.nextPlace(id))
	}
	require.NoError(w.t, d.Run(w.ctx))
	return &d.Plan
}

// request is that of a step. A parcel is the first message of its source.
func (y way) request(from common.Address, s step) []byte {
	q := &synccall.Request{Sender: from, Target: s.to.Address, Data: s.input()}
	if s.kind == opPay {
		q.Parcel = &synccall.Parcel{Token: s.token, Amount: wide(uint64(s.amount))} // the messenger's version is zero
	} else if s.catches == proved {
		q.MinGas = s.amount
	}
	return encodeRequest(y.router(), q)
}

func encodeRequest(router synccall.Router, q *synccall.Request) []byte {
	var what, parcel []byte
	mode := []byte{0}
	if p := q.Parcel; p != nil {
		mode[0], what, parcel = 1, p.Token[:], slices.Concat(common.BigToHash(p.Amount).Bytes(), p.Nonce[:])
	}
	if router == synccall.First {
		return slices.Concat(mode, q.Sender[:], q.Target[:], what, parcel, q.Data)
	}
	return slices.Concat(q.Sender[:], q.Target[:], binary.BigEndian.AppendUint32(nil, q.MinGas), mode, parcel, q.Data)
}

// part is Plan.Part, also for a tape that that refuses. Then it has no parcels.
func part(s synccall.Subject, p *synccall.Plan, place int) []engine.Call {
	if calls, err := p.Part(s, place); err == nil {
		return calls
	}
	var joined []messages.Access
	for _, at := range p.Places {
		m := messages.Message{
			Identifier:  messages.Identifier{Origin: p.Router.Address(), BlockNumber: at.Number, LogIndex: at.LogIndex, Timestamp: p.Time, ChainID: eth.ChainIDFromUInt64(at.Chain)},
			PayloadHash: crypto.Keccak256Hash(routerContract().ABI.Events["Joined"].ID.Bytes(), p.Digest[:], crypto.Keccak256(p.Encode())),
		}
		joined = append(joined, m.Access())
	}
	router := []*artifact{synccall.First: routerContract(), synccall.Second: secondRouter()}[p.Router]
	calls := must((&synccall.Plan{Router: p.Router, Digest: p.Digest, Gas: p.Gas, Places: p.Places[:1]}).Part(s, place))
	for i, call := range calls {
		if call.Raw != nil {
			continue
		}
		method := must(router.ABI.MethodById(call.Data))
		args := must(method.Inputs.Unpack(call.Data[4:]))
		if method.Name == "close" {
			args[1] = crypto.Keccak256Hash(p.Encode())
		} else {
			args[0] = p.Encode()
		}
		calls[i].Data, calls[i].Gas = must(router.ABI.Pack(method.Name, args...)), call.Gas+5_000_000
		calls[i].AccessList = types.AccessList{{Address: predeploys.CrossL2InboxAddr, StorageKeys: messages.EncodeAccessList(joined)}}
	}
	return calls
}

func carrier(in *intent.Intent, p *synccall.Plan, place int) engine.Call {
	return part(synccall.Subject{Intent: in}, p, place)[0]
}

// steps are those of an intent with any plan.
func (w *world) steps(in *intent.Intent, p *synccall.Plan) []sequence.Step {
	return w.stepsOf(w.subject(in), p)
}

func (w *world) stepsOf(s synccall.Subject, p *synccall.Plan) (out []sequence.Step) {
	var on []uint64
	for _, at := range p.Places {
		on = append(on, at.Chain)
	}
	if s.Intent != nil {
		on = s.Intent.Chains
	}
	bundle := bundleFor(s, on[0])
	for place, id := range on {
		for i, call := range part(s, p, place) {
			st := sequence.Step{Chain: sequence.ChainID(id), Bundle: bundle.Hash(), Expiry: bundle.Expiry, Sync: call.Raw != nil, Transactions: [][]byte{call.Raw}}
			if !st.Sync {
				if call.Value != nil && call.Value.Cmp(wide(funds)) > 0 {
					call.Value = wide(funds) // an advance that the operator can afford
				}
				tx := &types.DynamicFeeTx{Nonce: uint64(min(i, 1)), To: &call.To, Value: call.Value, Data: call.Data, Gas: call.Gas, AccessList: call.AccessList}
				st.Relay, st.Carrier, st.Transactions[0] = true, s.Intent == nil, w.sign(operator, id, tx)
			}
			out = append(out, st)
		}
	}
	out[0].Terms = bundle.Terms
	return out
}

// renumbered gives the operator's transactions among some steps its next nonces.
func (w *world) renumbered(steps ...sequence.Step) []sequence.Step {
	steps, before := slices.Clone(steps), map[sequence.ChainID]uint64{}
	for i, st := range steps {
		if st.Relay {
			next := must(w.blocks[st.Chain].Session.Account(w.ctx, operator.Addr)).Nonce
			resigned(w.t, &steps[i], func(tx *types.DynamicFeeTx) { tx.Nonce = next + before[st.Chain] })
			before[st.Chain]++
		}
	}
	return steps
}

// force puts transactions into the blocks, as a quorum could. It says which have reverted, and why. The error says that the
// blocks are invalid by the stock rules: no order of their logs has each message before its execution.
func (w *world) force(steps []sequence.Step) (reverts string, invalid error) {
	var parts []executor.Part
	var failed []string
	for _, st := range w.renumbered(steps...) {
		res := w.execute(uint64(st.Chain), st.Transactions...)
		require.NoError(w.t, res[0].Err)
		if !res[0].Succeeded() {
			failed = append(failed, fmt.Sprintf("%s: %s", st.Chain, errorName(res[0].ReturnData)))
		}
		i := slices.IndexFunc(parts, func(p executor.Part) bool { return p.Chain == st.Chain })
		if i < 0 {
			i = len(parts)
			parts = append(parts, executor.Part{Chain: st.Chain})
		}
		tx := &parts[i].Tx
		tx.Logs = append(tx.Logs, res[0].Logs...)
		for _, declared := range enginetest.Decode(w.t, st.Transactions[0]).AccessList() {
			if tx.AccessList == nil {
				tx.AccessList = types.AccessList{{Address: declared.Address}}
			}
			tx.AccessList[0].StorageKeys = append(tx.AccessList[0].StorageKeys, declared.StorageKeys...)
		}
	}
	return strings.Join(failed, ", "), w.check.ApplyTogether(parts)
}

// errorName is that of an error of a router, or of the entry.
func errorName(data []byte) string {
	for _, c := range []*artifact{routerContract(), secondRouter(), entryContract()} {
		if e, err := c.ABI.ErrorByID([4]byte(common.RightPadBytes(data, 4))); err == nil {
			return e.Name
		}
	}
	return "reverted"
}

// atHome matches what has reverted on chain A.
var atHome = regexp.MustCompile(`901: \w+(, 901: \w+)*`)

// refused requires that followers refuse a plan, as its carriers revert so, and that it cannot be forced either. The second
// router's name for OverBudget is TooLittleGas. Of a bracket's three transactions, any may be the one that reverts.
func (w *world) refused(in *intent.Intent, p *synccall.Plan, reverts string) {
	w.t.Helper()
	steps, before, undo := w.steps(in, p), w.everything(), w.mark()
	require.Error(w.t, w.follow(steps))
	undo()
	got, invalid := w.force(steps)
	if w.way != firstIntent {
		reverts = strings.ReplaceAll(reverts, "OverBudget", "TooLittleGas")
	}
	if w.way == bracketed {
		reverts, got = atHome.ReplaceAllString(reverts, "901"), atHome.ReplaceAllString(got, "901")
	}
	require.Equal(w.t, reverts, got)
	if invalid == nil {
		require.Equal(w.t, before, w.everything())
	}
	undo()
}

// everything is what the actors and the user have.
func (w *world) everything() []string {
	out := []string{fmt.Sprint(w.deposit(user.Addr), w.supply())}
	for _, x := range actors {
		out = append(out, w.holdings(x))
	}
	return out
}

// supply is that of the token and of bridged ether, over all rollups.
func (w *world) supply() (out [2]uint64) {
	for _, id := range rollups {
		out[0] += w.view(id, token, toToken("totalSupply")).Uint64()
		out[1] += w.balance(actor{id, predeploys.ETHLiquidityAddr}, ether)
	}
	return out
}
