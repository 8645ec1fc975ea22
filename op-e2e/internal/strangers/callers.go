package strangers

import (
	"context"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

type request struct {
	method string
	params []any
}

// requests returns those that open sessions in a client, and the others. None changes a chain: their sender has no ether.
func requests(chain uint64) (simulations, others []request, _ error) {
	raw, hash, err := devnet.MustFresh().SignRaw(devnet.Transfer(chain, 0, common.Address{1}, common.Big1))
	bundle := client.BundleArgs{Items: []client.ItemArgs{{ChainID: (*hexutil.Uint64)(&chain), Tx: raw}}}
	call := map[string]any{"chainId": hexutil.Uint64(chain), "to": common.Address{1}}
	simulations = []request{{"simulateBundle", []any{bundle}}, {"call", []any{call}}}
	others = []request{
		{"sendBundle", []any{bundle}}, {"bundleStatus", []any{hash}}, {"getBundle", []any{hash}}, {"traceTransaction", []any{hash}},
		{"leaderSchedule", []any{4}}, {"subscribe", []any{"subblocks"}}, {"subscribe", []any{"bundles"}},
	}
	for _, method := range []string{"suggestTips", "status", "operators", "protocol", "registry", "evidence", "encryptionKey"} {
		others = append(others, request{method: method})
	}
	return simulations, others, err
}

// HangUp calls a node's public methods until ctx ends, over HTTP and WebSocket, and hangs up 0.2 to 20 ms after each request.
func HangUp(ctx context.Context, url string, chain, seed uint64) error {
	simulations, others, err := requests(chain)
	if err != nil {
		return err
	}
	dice := rand.New(rand.NewPCG(seed, chain))
	for generator.Sleep(ctx, 5*time.Millisecond) {
		among, at := simulations, url
		if dice.IntN(4) == 0 {
			among = others
		}
		if dice.IntN(4) == 0 {
			at = strings.Replace(url, "http", "ws", 1)
		}
		patience := time.Duration(float64(200*time.Microsecond) * math.Pow(100, dice.Float64()))
		among[dice.IntN(len(among))].abandon(ctx, at, patience)
	}
	return nil
}

func (r request) abandon(ctx context.Context, url string, patience time.Duration) {
	node, err := rpc.DialContext(ctx, url)
	if err != nil {
		return // another fault has ended it
	}
	defer node.Close()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_ = node.CallContext(ctx, nil, client.Namespace+"_"+r.method, r.params...) // nobody wants the answer
}
