package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
)

// system is rollups that are sequenced, by stock or by ours, on an L1 of their own. L1 and what
// sends to them are in this process, sequencers and engines in others: those are what is measured.
type system struct {
	name     string
	chains   []uint64
	clients  map[uint64]*rpc.Client // of the engines' public RPC
	eth      map[uint64]*ethclient.Client
	ws       map[uint64]string
	heads    *heads
	pids     func() []int
	pprof    map[string]string // the URL of a profiler, by program
	profiles string            // directory; empty: none are taken
	// shared and metrics are URLs of the shared sequencer. Stock has none.
	shared, metrics string
}

// base is what both have in common: two rollups with blocks of 1 s, no batcher, no proposer, as
// they are the same software beside both.
func (c *Config) base(chains []uint64) devnet.Config {
	dc := c.Devnet
	dc.Chains = chains
	dc.NoBatcher, dc.NoProposer, dc.L1Poll = true, true, l1Poll
	dc.IngressFilter = false // stock has nobody to ask
	return dc
}

const blockTime = time.Second

// relayGas lets one sender's messages fill a block.
const relayGas = 60_000_000

// l1Poll is how often op-nodes ask for L1's head, which has blocks of 2 s.
const l1Poll = time.Second

// chainIDs are n of them.
func chainIDs(n int) []uint64 {
	out := make([]uint64, n)
	for i := range out {
		out[i] = 901 + uint64(i)
	}
	return out
}

func localURL(port int) string { return fmt.Sprintf("http://127.0.0.1:%d", port) }

func (s *system) dial(ctx context.Context, urls map[uint64]string) error {
	s.clients, s.eth = map[uint64]*rpc.Client{}, map[uint64]*ethclient.Client{}
	for chain, url := range urls {
		c, err := rpc.DialContext(ctx, url)
		if err != nil {
			return fmt.Errorf("chain %d: %w", chain, err)
		}
		s.clients[chain], s.eth[chain] = c, ethclient.NewClient(c)
	}
	return nil
}

// connect dials the engines, and waits until every chain is on time.
func (s *system) connect(ctx context.Context, urls map[uint64]string) error {
	if err := s.dial(ctx, urls); err != nil {
		return err
	}
	starting, cancel := context.WithTimeout(ctx, roundTime)
	defer cancel()
	if err := s.awaitOnTime(starting); err != nil {
		return err
	}
	seen := recorder.Start(ctx, recorder.Config{Nodes: []history.Node{{Engines: urls}}, Steady: true})
	s.heads = &heads{Recorder: seen, clients: s.clients, included: map[common.Hash]time.Time{}}
	return nil
}

// awaitOnTime waits until every chain has had a few blocks, and the last one is of this moment.
func (s *system) awaitOnTime(ctx context.Context) error {
	for _, chain := range s.chains {
		if err := devnet.WaitFor(ctx, fmt.Sprintf("chain %d of %s to be on time", chain, s.name), func(ctx context.Context) (bool, error) {
			h, err := s.eth[chain].HeaderByNumber(ctx, nil)
			return err == nil && h.Number.Uint64() > 3 && behind(h) < blockTime, nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// behind is how long ago a block's timestamp is.
func behind(h *types.Header) time.Duration { return time.Since(time.Unix(int64(h.Time), 0)) }

// hangUp closes what connect has opened.
func (s *system) hangUp() {
	if s.heads != nil {
		s.heads.Stop()
	}
	for _, c := range s.clients {
		c.Close()
	}
}
