// Package callfree proves from a contract's code that one of its functions calls nobody, on any state and with any arguments.
// Such a call cannot reach another chain, so the gateway need not try it.
package callfree

import (
	"encoding/binary"
	"slices"

	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/params"
)

// value is a word on the stack: a number of up to 32 bits, or one of these.
type value int64

const (
	unknown value = -1
	input   value = -2 // the first word of the calldata
)

// maxWork bounds the instructions that are followed, and the words that are copied.
const maxWork = 100_000

// An instruction of a later fork is undefined here, and ends the proof.
var instructions, _ = vm.LookupInstructionSet(params.Rules{IsOsaka: true}) // that set exists

// Proves follows all paths that calldata with a selector can take. False says nothing.
func Proves(code []byte, selector [4]byte) bool {
	p := proof{code: code, selector: value(binary.BigEndian.Uint32(selector[:])), todo: []path{{}}, seen: map[string]bool{}}
	for len(p.todo) > 0 {
		next := p.todo[len(p.todo)-1]
		p.todo = p.todo[:len(p.todo)-1]
		if !p.follow(next) {
			return false
		}
	}
	return true
}

type path struct {
	pc    int
	stack []value
}

type proof struct {
	code     []byte
	selector value
	todo     []path
	seen     map[string]bool
	work     int
}

// follow goes along a path until it ends or jumps. It is false if the path may make a call.
func (p *proof) follow(at path) bool {
	stack := at.stack
	for pc := at.pc; pc < len(p.code); pc++ {
		op := vm.OpCode(p.code[pc])
		takes, most := instructions[op].Stack()
		top := func(i int) value { return stack[len(stack)-1-i] }
		switch op {
		case vm.STOP, vm.RETURN, vm.REVERT, vm.INVALID:
			return true
		case vm.CALL, vm.CALLCODE, vm.DELEGATECALL, vm.STATICCALL, vm.CREATE, vm.CREATE2, vm.SELFDESTRUCT:
			return false
		}
		p.work++
		switch {
		case !instructions[op].HasCost() || p.work > maxWork || len(stack) < takes:
			return false
		case op.IsPush():
			size := int(op - vm.PUSH0)
			stack, pc = append(stack, number(p.code[pc+1:min(pc+1+size, len(p.code))])), pc+size
		case op >= vm.DUP1 && op <= vm.DUP16:
			stack = append(stack, top(takes-1))
		case op >= vm.SWAP1 && op <= vm.SWAP16:
			stack[len(stack)-1], stack[len(stack)-takes] = top(takes-1), top(0)
		case op == vm.JUMP:
			return p.jump(top(0), stack[:len(stack)-1])
		case op == vm.JUMPI:
			to, condition := top(0), top(1)
			if stack = stack[:len(stack)-2]; condition != 0 && !p.jump(to, stack) {
				return false
			} else if condition > 0 {
				return true
			}
		default:
			result := p.result(op, stack[len(stack)-takes:])
			if stack = stack[:len(stack)-takes]; most < int(params.StackLimit)+takes {
				stack = append(stack, result)
			}
		}
	}
	return true
}

// jump adds a path. It is false if the destination is not known.
func (p *proof) jump(to value, stack []value) bool {
	key := binary.AppendVarint(nil, int64(to))
	for _, v := range stack {
		key = binary.AppendVarint(key, int64(v))
	}
	p.work += len(stack)
	if to >= 0 && !p.seen[string(key)] {
		p.seen[string(key)] = true
		p.todo = append(p.todo, path{int(to), slices.Clone(stack)})
	}
	return to >= 0
}

// result computes only what dispatchers do. A loop's counter then stays unknown, and its paths meet.
func (p *proof) result(op vm.OpCode, args []value) value {
	switch {
	case op == vm.CALLDATALOAD && args[0] == 0:
		return input
	case op == vm.SHR && args[0] == input && args[1] == 224:
		return p.selector
	case len(args) != 2 || min(args[0], args[1]) < 0:
	case op == vm.EQ && args[1] == args[0], op == vm.LT && args[1] < args[0], op == vm.GT && args[1] > args[0]:
		return 1
	case op == vm.EQ, op == vm.LT, op == vm.GT:
		return 0
	case op == vm.AND:
		return args[0] & args[1]
	}
	return unknown
}

func number(data []byte) (n value) {
	if len(data) > 4 {
		return unknown
	}
	for _, b := range data {
		n = n<<8 | value(b)
	}
	return n
}
