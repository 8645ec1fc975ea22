package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/workload"
)

// Visitors use the first chain, and call the second from there.
var home, away = schedule.Chains[0], schedule.Chains[1]

// paidKinds are the requests that need ether. Regular users send them beside the visitors, each time to a new payee.
var paidKinds = []history.Kind{history.Intent, history.Remote, history.Bundle, history.Envelope, history.Message}

// set is the two operators, with their users.
type set struct {
	Config
	logs      string
	cluster   *cluster.Cluster
	operators []*operator // the visited one, and the control
	sequencer *client.Client
	users     *workload.Workload
	tally     *tally
	visitors  int // so far
}

type operator struct {
	*cluster.Node
	page, streams int // ports
	processes     []process
}

func (s *set) start(ctx context.Context, dir string) (err error) {
	silent := log.NewLogger(log.DiscardHandler())
	plan := schedule.Schedule{Operators: 2, Subblocks: 2, BlockTimes: map[uint64]uint64{home: 2, away: 2}}
	s.cluster, err = cluster.Start(ctx, cluster.Config{
		Schedule: plan.Slowed(pace.Seconds(1)), Programs: s.Programs, Gateway: true, Adjust: s.openPorts, Dir: dir, Logs: s.logs, Log: silent,
	})
	if err != nil {
		return err
	}
	starting, cancel := context.WithTimeout(ctx, pace.Of(10*time.Minute))
	defer cancel()
	o := s.operators[0]
	node := history.Node{Sequencer: o.URL(network.SequencerRPC, 0), Engines: map[uint64]string{home: o.URL(network.Public, home), away: o.URL(network.Public, away)}}
	s.sequencer = must.Get(client.Dial(ctx, node.Sequencer))
	if err := devnet.WaitFor(starting, "the first blocks", func(ctx context.Context) (bool, error) {
		blocks, err := s.blocks(ctx)
		return blocks > 0, err
	}); err != nil {
		return err
	}
	if err := s.cluster.StartBatchers(ctx); err != nil {
		return err
	}
	var users []workload.User
	for i, kind := range paidKinds {
		users = append(users, workload.User{Kind: kind, Account: uint64(i), From: home, To: away, Pause: pace.Of(8 * time.Second)})
	}
	s.users, err = workload.Start(ctx, workload.Config{
		Nodes: []history.Node{node}, Users: users, Token: s.cluster.Genesis().TestToken, Poll: time.Second, Seed: s.Seed, Log: silent,
	})
	if err != nil {
		return err
	}
	return devnet.WaitFor(starting, "the regular users", func(context.Context) (bool, error) {
		for _, kind := range paidKinds {
			if s.newest(kind) == nil {
				return false, fmt.Errorf("no %s is confirmed", kind)
			}
		}
		return true, nil
	})
}

// openPorts switches on all that an operator can offer, and the profilers.
func (s *set) openPorts(n *cluster.Node) error {
	var errs []error
	listen := func(c *network.Command, prefix string) int {
		port, err := freeport.Reserve()
		errs = append(errs, err)
		c.Set(prefix+".addr", "127.0.0.1").Set(prefix+".port", port)
		return port
	}
	o := &operator{Node: n, page: listen(n.Node, "shared-sequencer.status"), streams: listen(n.Node, "shared-sequencer.subblocks")}
	o.processes = []process{{name: "op-node", pid: n.PID, profiler: listen(n.Node.Set("pprof.enabled", true), "pprof")}}
	var wallets []string
	for _, chain := range schedule.Chains {
		p := process{name: fmt.Sprint("client-", chain), pid: func() int { return n.EnginePID(chain) }, hasFilters: chain == home}
		if modules := n.Clients[chain].Get("http.api"); !strings.Contains(modules, "debug") { // for traces
			n.Clients[chain].Set("http.api", modules+",debug")
		}
		if s.Programs.Engines != devnet.Reth {
			p.profiler = listen(n.Clients[chain].Set("pprof", true), "pprof")
		}
		o.processes = append(o.processes, p)
		wallets = append(wallets, fmt.Sprintf("%d=%s", chain, n.URL(network.Public, chain)))
	}
	n.Node.Set("shared-sequencer.wallets", strings.Join(wallets, ","))
	if s.Programs.Engines != devnet.Process { // or visitors would get no traces
		n.Node.Set("shared-sequencer.rpc.trusted", "127.0.0.1")
	}
	s.operators = append(s.operators, o)
	return errors.Join(errs...)
}

func (s *set) blocks(ctx context.Context) (int, error) {
	st, err := s.sequencer.Status(ctx)
	if err != nil {
		return 0, err
	}
	return int(st.Chains[0].Head.Number), nil
}

// newest returns the last confirmed request of a regular user, or nil.
func (s *set) newest(kind history.Kind) *history.Request {
	for _, r := range slices.Backward(s.users.History()) {
		if r.Kind == kind && r.Confirmation() != nil {
			return &r
		}
	}
	return nil
}

func (s *set) close() error {
	if s.users != nil {
		s.users.Stop()
	}
	if s.cluster == nil {
		return nil
	}
	return s.cluster.Close()
}
