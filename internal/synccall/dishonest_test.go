package synccall_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// plan is for the next transactions of the open blocks, with any tape.
func (w *world) plan(in *intent.Intent, tape ...synccall.Hop) *synccall.Plan {
	p := &synccall.Plan{Digest: in.Digest(), Time: uint64(slot), Gas: uint32(in.Gas), Tape: tape}
	for _, id := range in.Chains {
		logs, _ := w.check.Logs(sequence.ChainID(id))
		p.Places = append(p.Places, synccall.Place{Chain: id, Number: w.session(id).Header().Number, LogIndex: uint32(logs)})
	}
	return p
}

// honestPlan is what a leader finds.
func (w *world) honestPlan(in *intent.Intent) *synccall.Plan {
	w.t.Helper()
	res := must(w.attempt().Estimate(w.ctx, in))
	require.Nil(w.t, res.Failed, "%+v", res.Failed)
	return must(synccall.DecodePlan(res.Estimate.Plan))
}

// request is that of a call without a parcel.
func request(from common.Address, s step) []byte {
	return slices.Concat([]byte{0}, from[:], s.to.Address[:], s.input())
}

// parcelRequest is that of a call with the first message of its source.
func parcelRequest(from common.Address, s step) []byte {
	nonce := common.Hash{} // the messenger's version is zero
	return slices.Concat([]byte{1}, from[:], s.to.Address[:], s.token[:], common.BigToHash(wide(uint64(s.amount))).Bytes(), nonce[:], s.input())
}

// carrier is Plan.Carrier, also for a tape that that refuses. Then it declares no parcels.
func carrier(in *intent.Intent, p *synccall.Plan, place int) engine.Call {
	if call, err := p.Carrier(in, place); err == nil {
		return call
	}
	call := must((&synccall.Plan{Gas: p.Gas, Places: p.Places[:1]}).Carrier(in, place))
	method := must(routerContract().ABI.MethodById(call.Data))
	args := must(method.Inputs.Unpack(call.Data[4:]))
	args[0] = p.Encode()
	var joined []messages.Access
	for _, at := range p.Places {
		m := messages.Message{
			Identifier:  messages.Identifier{Origin: intent.Router, BlockNumber: at.Number, LogIndex: at.LogIndex, Timestamp: p.Time, ChainID: eth.ChainIDFromUInt64(at.Chain)},
			PayloadHash: crypto.Keccak256Hash(routerContract().ABI.Events["Joined"].ID.Bytes(), p.Digest[:], crypto.Keccak256(p.Encode())),
		}
		joined = append(joined, m.Access())
	}
	return engine.Call{
		To: intent.Router, Data: toRouter(method.Name, args...), Gas: call.Gas + 2_000_000,
		AccessList: types.AccessList{{Address: predeploys.CrossL2InboxAddr, StorageKeys: messages.EncodeAccessList(joined)}},
	}
}

// steps are those of an intent with any plan. The operator's nonces are so many after its next ones.
func (w *world) steps(in *intent.Intent, p *synccall.Plan, later uint64) (out []sequence.Step) {
	bundle := sequence.IntentBundle(in)
	for place, id := range in.Chains {
		call := carrier(in, p, place)
		tx := w.sign(operator, id, &types.DynamicFeeTx{Nonce: later, To: &call.To, Data: call.Data, Gas: call.Gas, AccessList: call.AccessList})
		out = append(out, sequence.Step{Chain: sequence.ChainID(id), Bundle: bundle.Hash(), Expiry: bundle.Expiry, Relay: true, Transactions: [][]byte{tx}})
	}
	out[0].Terms = bundle.Terms
	return out
}

// force puts transactions into the blocks, as a quorum could. It says which have reverted, and why. The error says that the
// blocks are invalid by the stock rules: no order of their logs has each message before its execution.
func (w *world) force(steps []sequence.Step) (reverts string, invalid error) {
	var parts []executor.Part
	var failed []string
	for _, st := range steps {
		res := must(w.blocks[st.Chain].Session.Execute(w.ctx, st.Transactions, false))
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

// errorName is that of an error of the router.
func errorName(data []byte) string {
	if len(data) >= 4 {
		if e, err := routerContract().ABI.ErrorByID([4]byte(data)); err == nil {
			return e.Name
		}
	}
	return "reverted"
}

// refused requires that followers refuse a plan, as its carriers revert so, and that it cannot be forced either.
func (w *world) refused(in *intent.Intent, p *synccall.Plan, reverts string) {
	w.t.Helper()
	steps, before, undo := w.steps(in, p, 0), w.everything(), w.mark()
	require.Error(w.t, w.follow(steps))
	undo()
	got, invalid := w.force(steps)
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
