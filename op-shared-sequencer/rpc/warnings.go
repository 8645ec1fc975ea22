package rpc

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/abis"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// maxWarnings bounds what a contract can add to an answer.
const maxWarnings = 8

var notInExecution = crypto.Keccak256([]byte("NotInExecution()"))[:4]

// frames yields all calls of traced items, with their chains.
func frames(items []Item) iter.Seq2[uint64, *Frame] {
	return func(yield func(uint64, *Frame) bool) {
		var walk func(uint64, *Frame) bool
		walk = func(chain uint64, f *Frame) bool {
			more := yield(chain, f)
			for i := 0; more && i < len(f.Calls); i++ {
				more = walk(chain, &f.Calls[i])
			}
			return more
		}
		for _, it := range items {
			if it.Trace != nil && !walk(uint64(it.ChainID), it.Trace) {
				return
			}
		}
	}
}

// turnedAway says whether a frame asks a router for a remote call while that executes no plan.
func turnedAway(f *Frame, router common.Address) bool {
	return f.To == router && f.Error != "" && bytes.Equal(f.Output, notInExecution)
}

// callsFunctionOfNoCode says whether a call has a selector, and has succeeded without running anything.
func callsFunctionOfNoCode(f *Frame) bool {
	return len(f.Input) >= 4 && f.GasUsed == 0 && f.Error == ""
}

// expectsNoCode says whether a call may well go to an address without code: it is a signal or a line for the console, or our
// contracts ask what an account or a token is.
func expectsNoCode(f *Frame) bool {
	_, logs := abis.Console(f)
	return logs || f.To == synccall.Want || f.From == intent.Entry || f.From == intent.TokenBridge
}

// warnings name the calls of traced items that may have been meant for another chain, and have not left their own.
func warnings(items []Item) (out []string) {
	for chain, f := range frames(items) {
		var what string
		switch {
		case turnedAway(f, intent.Router):
			what = "a contract uses the first router, which needs an intent of version 1"
		case turnedAway(f, intent.RouterV2):
			what = "a contract uses the second router, which needs an intent of version 2 or an item with sync"
		// A proxy's address is a hash, so it cannot be told from any other without code.
		case callsFunctionOfNoCode(f) && !expectsNoCode(f):
			what = fmt.Sprintf("%s calls %s at %s, which has no code, so nothing happens: if that is a proxy, deploy it with Sync.at or makeProxy", f.From, f.Input[:4], f.To)
		default:
			continue
		}
		if line := fmt.Sprintf("chain %d: %s", chain, what); len(out) < maxWarnings && !slices.Contains(out, line) {
			out = append(out, line)
		}
	}
	return out
}
