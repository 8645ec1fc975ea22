package bench

import (
	"context"
	"net/http"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	ssrpc "github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// sendersAtOnce is how many requests are open.
const sendersAtOnce = 16

// bundles has each of many senders send a bundle, with a transfer on every chain, whenever its last one is in a block.
func (c *Config) bundles(ctx context.Context, s *system, _ []*sender) (figures, error) {
	if s.shared == "" {
		return nil, nil
	}
	if err := s.drain(ctx); err != nil {
		return nil, err
	}
	senders, err := fund(ctx, s, c.pick(300, 1500))
	if err != nil {
		return nil, err
	}
	seconds := c.pick(4, 8)
	n := len(senders) * (warmUp + seconds + 1) // a sender has one in a slot at most
	txs, err := signLoad(senders, s.chains, n, transfers)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{MaxConnsPerHost: sendersAtOnce, MaxIdleConnsPerHost: sendersAtOnce}
	defer transport.CloseIdleConnections()
	conn, err := gethrpc.DialOptions(ctx, s.shared, gethrpc.WithHTTPClient(&http.Client{Transport: transport}))
	if err != nil {
		return nil, err
	}
	shared := ssrpc.NewClient(conn, poolTick)
	defer shared.Close()
	var loops []func(context.Context) error
	for first := range senders {
		loops = append(loops, func(ctx context.Context) error {
			for i := first; i < n; i += len(senders) {
				if err := s.runBundle(ctx, shared, txs, i); err != nil {
					return err
				}
			}
			return nil
		})
	}
	w, err := s.under(ctx, "bundles", seconds, loops)
	if err != nil {
		return nil, err
	}
	return figures{BundleRate: w.rate / Chains, BundleCPU: w.cpuPer(w.txs / Chains)}, nil
}

// runBundle sends the i-th transaction of each chain as a bundle, and waits for their blocks.
func (s *system) runBundle(ctx context.Context, shared *ssrpc.Client, txs load, i int) error {
	var args ssrpc.BundleArgs
	for _, chain := range s.chains {
		raw, err := txs[chain][i].MarshalBinary()
		if err != nil {
			return err
		}
		args.Items = append(args.Items, ssrpc.Transaction(sequence.ChainID(chain), raw))
	}
	if _, err := shared.SendBundle(ctx, args); err != nil {
		return err
	}
	for _, list := range txs {
		if _, err := s.heads.await(ctx, list[i].Hash()); err != nil {
			return err
		}
	}
	return nil
}
