package synccall_test

import (
	"encoding/binary"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// These are SyncActor's Kind and Catch.
const (
	opWrite = iota
	opLook
	opRevert
	opTake
	opCall
	opRead
	opPay
	opTransfer
)

const (
	uncaught = iota
	bare
	proved
)

// step is SyncActor's Step. Without data, a call runs the inner steps.
type step struct {
	kind, catches uint8
	to            actor
	token         common.Address
	amount        uint32
	inner         []step
	data          []byte
}

var write, look, revert = step{kind: opWrite}, step{kind: opLook, token: token}, step{kind: opRevert}

func call(to actor, inner ...step) step { return step{kind: opCall, to: to, inner: inner} }
func read(to actor, inner ...step) step { return step{kind: opRead, to: to, inner: inner} }
func raw(to actor, data []byte) step    { return step{kind: opCall, to: to, data: data} }

// pay calls with ether, or with tokens that the callee takes.
func pay(to actor, what common.Address, amount uint32, inner ...step) step {
	if what != ether {
		inner = slices.Insert(slices.Clone(inner), 0, step{kind: opTake, token: what, amount: amount})
	}
	return step{kind: opPay, to: to, token: what, amount: amount, inner: inner}
}

func transfer(to actor, what common.Address, amount uint32) step {
	return step{kind: opTransfer, to: to, token: what, amount: amount, data: []byte{}}
}

func (s step) catching(how uint8) step {
	s.catches = how
	return s
}

func (s step) withGas(gas uint32) step {
	s.amount = gas
	return s
}

func (s step) input() []byte {
	if s.data != nil || s.kind < opCall {
		return s.data
	}
	return toActor("run", pack(s.inner...))
}

func pack(steps ...step) (out []byte) {
	be := binary.BigEndian
	for _, s := range steps {
		data := s.input()
		out = slices.Concat(be.AppendUint16(append(out, s.kind, s.catches), uint16(s.to.chain)), s.to.Address[:], s.token[:])
		out = append(be.AppendUint16(be.AppendUint32(out, s.amount), uint16(len(data))), data...)
	}
	return out
}

// onOneChain returns the same steps for the chain that has all actors.
func onOneChain(steps []step) []step {
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].to.chain = single
		steps[i].inner = onOneChain(steps[i].inner)
	}
	return steps
}

// unsigned is an intent of the user on chain A, who takes the steps. It lists the chains that they name.
func unsigned(steps ...step) *intent.Intent {
	in := &intent.Intent{User: user.Addr, Payer: user.Addr, Chains: []uint64{chainA}, Gas: 1_000_000, Fee: wide(1e15), Nonce: wide(0), Deadline: uint64(slot) + 10}
	var reach func([]step)
	reach = func(steps []step) {
		for _, s := range steps {
			if s.kind >= opCall {
				in.Reach(s.to.chain)
				reach(s.inner)
			}
		}
	}
	reach(steps)
	for _, s := range steps {
		in.Calls = append(in.Calls, intent.Call{ChainID: s.to.chain, To: s.to.Address, Value: wide(uint64(s.amount)), Data: s.input()})
	}
	return in
}

// named turns the wire's first router into that of a program.
func named(in *intent.Intent) *intent.Intent {
	in.Version = max(in.Version, 1)
	return in
}

func signed(in *intent.Intent) *intent.Intent {
	must(0, named(in).Sign(user.Key))
	return in
}

func intend(steps ...step) *intent.Intent { return signed(unsigned(steps...)) }

// lastCall reads what an actor's run has returned: the outcome of its last call.
func lastCall(returned []byte) (ok bool, result []byte) {
	values := must(actorContract().ABI.Unpack("run", returned))
	return values[1].(bool), values[2].([]byte)
}
