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

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/interoptest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// verdict has upstream's op-supernode verify the rollups' blocks. It names those that are replaced: for a cycle if all
// their messages exist.
func (w *world) verdict() string {
	j := &interoptest.Judge{Activation: enginetest.GenesisTime, Expiry: 100, Chains: map[sequence.ChainID]*interoptest.Chain{}}
	why := "cycle"
	for _, id := range rollups {
		ch := &interoptest.Chain{Genesis: enginetest.GenesisTime, Interval: 1}
		var ref eth.BlockRef
		for n := range w.session(id).Header().Number + 1 {
			ref = eth.BlockRef{Hash: common.Hash{byte(id), byte(n)}, ParentHash: ref.Hash, Number: n, Time: ch.Genesis + n}
			ch.Blocks = append(ch.Blocks, interoptest.Block{Ref: ref})
		}
		ref.Hash[31]++
		ch.Forms = map[uint64]interoptest.Block{ref.Number: {Ref: ref, Logs: w.logs[id]}}
		j.Chains[sequence.ChainID(id)] = ch
		for i, l := range w.logs[id] {
			require.EqualValues(w.t, i, l.Index)
			if m := must(messages.MessageFromLog(l)); m != nil && !w.exists(m) {
				why = "message"
			}
		}
	}
	require.NoError(w.t, j.Run(w.t, uint64(slot)).Stop(w.ctx))
	if replaced := j.Invalidated[uint64(slot)]; len(replaced) > 0 {
		return fmt.Sprint(why, " ", slices.Sorted(slices.Values(replaced)))
	}
	return "valid"
}

func (w *world) exists(m *messages.Message) bool {
	logs, i := w.logs[eth.EvilChainIDToUInt64(m.Identifier.ChainID)], int(m.Identifier.LogIndex)
	return i < len(logs) && crypto.Keccak256Hash(messages.LogToMessagePayload(logs[i])) == m.PayloadHash
}

// move makes the next transaction that a dishonest quorum includes.
type move func() sequence.Step

// play includes transactions past all checks, and says what has become of each. It rehearses them first, so that all plans
// have the log indices that suit this order.
func (w *world) play(moves ...move) string {
	var ends []string
	undo := w.mark()
	for range 4 {
		undo()
		ends = nil
		for _, next := range moves {
			st := w.renumbered(next())[0]
			r := w.execute(uint64(st.Chain), st.Transactions...)[0]
			require.NoError(w.t, r.Err)
			if ends = append(ends, "ok"); !r.Succeeded() {
				ends[len(ends)-1] = errorName(r.ReturnData)
			}
		}
	}
	return strings.Join(ends, " ")
}

// plainly is a transaction that belongs to no plan.
func (w *world) plainly(from enginetest.Account, s step) move {
	return func() sequence.Step {
		tx := w.sign(from, s.to.chain, &types.DynamicFeeTx{To: &s.to.Address, Gas: 2_000_000, Data: s.input()})
		return sequence.Step{Chain: sequence.ChainID(s.to.chain), Transactions: [][]byte{tx}}
	}
}

// message is a step on a chain that has the standard messenger take another.
func message(from uint64, s step) step {
	data := must(contract("L2ToL2CrossDomainMessenger")().ABI.Pack("sendMessage", wide(s.to.chain), s.to.Address, s.input()))
	return raw(actor{from, predeploys.L2toL2CrossDomainMessengerAddr}, data)
}

// relaying relays the first message of a chain.
func (w *world) relaying(from, to uint64) move {
	return func() sequence.Step {
		sent := w.logs[from][slices.IndexFunc(w.logs[from], func(l *types.Log) bool { return l.Address == predeploys.L2toL2CrossDomainMessengerAddr })]
		tx := must(w.relayer.Transaction(sequence.ChainID(to), w.session(to).Header(), 0, sequence.ChainID(from), slot, sent))
		return sequence.Step{Chain: sequence.ChainID(to), Relay: true, Transactions: [][]byte{tx}}
	}
}

// execution has the moves of a plan, which a test may change.
type execution struct {
	*synccall.Plan
	w *world
	s synccall.Subject
}

// found has the honest plan of a transaction.
func (w *world) found(from enginetest.Account, s step) *execution {
	subject := must(synccall.Signed(sequence.ChainID(s.to.chain), w.plainly(from, s)().Transactions[0]))
	return &execution{w.search(subject, s.to.chain), w, subject}
}

// step is the plan's step with an index. Unlike on, it leaves the plan as it is.
func (e *execution) step(i int) move {
	return func() sequence.Step { return e.w.stepsOf(e.s, e.Plan)[i] }
}

func (e *execution) open() sequence.Step  { return e.step(sequence.BracketOpen)() }
func (e *execution) user() sequence.Step  { return e.step(sequence.BracketUser)() }
func (e *execution) close() sequence.Step { return e.on(e.Places[0].Chain)() }

// on is the carrier that emits a chain's Joined. The plan gets that log's index.
func (e *execution) on(chain uint64) move {
	return func() sequence.Step {
		place := slices.IndexFunc(e.Places, func(p synccall.Place) bool { return p.Chain == chain })
		e.Places[place].LogIndex = uint32(len(e.w.logs[chain]))
		steps := e.w.stepsOf(e.s, e.Plan)
		return steps[len(steps)-len(e.Places)+place]
	}
}

// all are a bracket's moves, and some after them.
func (e *execution) all(then ...move) []move {
	moves := []move{e.open, e.user}
	for _, at := range e.Places {
		moves = append(moves, e.on(at.Chain))
	}
	return append(moves, then...)
}

// changed alters the transaction of an operator's move.
func (w *world) changed(m move, change func(*types.DynamicFeeTx)) move {
	return func() sequence.Step {
		st := m()
		resigned(w.t, &st, change)
		return st
	}
}
