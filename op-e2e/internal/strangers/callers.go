package strangers

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// Request is a call of a public method.
type Request struct {
	URL, Method string // over HTTP
	Params      []any
}

// simulates says whether it opens a session in a client.
func (r Request) simulates() bool {
	return strings.HasPrefix(r.Method, "sharedseq_simulate") || r.Method == "sharedseq_call"
}

// HangUp makes requests until ctx ends, over HTTP and WebSocket, and hangs up 0.2 to 20 ms after each. Most are simulations.
func HangUp(ctx context.Context, requests []Request, seed uint64) {
	simulations := slices.DeleteFunc(slices.Clone(requests), func(r Request) bool { return !r.simulates() })
	dice := rand.New(rand.NewPCG(seed, 0))
	for generator.Sleep(ctx, 5*time.Millisecond) {
		among := simulations
		if dice.IntN(3) == 0 {
			among = requests
		}
		r := among[dice.IntN(len(among))]
		if dice.IntN(4) == 0 || strings.HasSuffix(r.Method, "_subscribe") {
			r.URL = strings.Replace(r.URL, "http", "ws", 1)
		}
		r.abandon(ctx, time.Duration(float64(200*time.Microsecond)*math.Pow(100, dice.Float64())))
	}
}

func (r Request) abandon(ctx context.Context, patience time.Duration) {
	node, err := rpc.DialContext(ctx, r.URL)
	if err != nil {
		return // another fault has ended it
	}
	defer node.Close()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_ = node.CallContext(ctx, nil, r.Method, r.Params...) // nobody wants the answer
}
