package abuse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/caller"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/footprint"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

// process is an op-node or an execution client.
type process struct {
	name     string
	pid      func() int
	dir      string             // of its data
	profiler footprint.Profiler // 0 if it is no Go program
}

// onProcesses measures all abuses at once, on the released programs with the settings of init. In a devnet the nodes share one
// heap, so nobody could tell which of them grows.
func (b *bench) onProcesses(ctx context.Context) (err error) {
	dir, err := os.MkdirTemp("", "abuse-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	b.chain, b.other = schedule.Chains[0], schedule.Chains[1]
	// Each operator has its own allowances. With less than a core for each, they would use up the machine instead.
	b.report.RealOperators = min(b.report.Operators, max(2, runtime.NumCPU()))
	plan := schedule.Schedule{
		Operators: b.report.RealOperators, Followers: b.Devnet.Followers, Subblocks: b.Devnet.Subblocks,
		BlockTimes: map[uint64]uint64{b.chain: b.Devnet.L2BlockTime, b.other: b.Devnet.L2BlockTime},
	}
	rows := []row{{name: quietProcesses, lasts: cmp.Or(b.Each, aloneTime)}, {name: allAtOnce, lasts: cmp.Or(b.Each, atOnceTime)}}
	funds := types.GenesisAlloc{}
	for i, a := range slices.Concat(abuses, hoards) {
		rows[1].crowds = append(rows[1].crowds, crowd{a, newStrangers(funds), i})
	}
	fmt.Fprintf(b.Out, "starting %d operators as real processes; their logs and heap profiles: %s\n", plan.Operators, b.Logs)
	c, err := cluster.Start(ctx, cluster.Config{
		Schedule: plan, Programs: b.Programs, Gateway: true, Direct: true, BaseFee: baseFee, State: map[uint64]types.GenesisAlloc{b.chain: funds},
		Adjust: b.addNode, Dir: dir, Logs: b.Logs, Log: b.Devnet.Log,
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	b.nodes, b.followers = b.nodes[:plan.Operators], b.nodes[plan.Operators:]
	err = b.run(ctx, rows, c.StartBatchers)
	for _, e := range c.Exits() { // a restart would hide what it has kept
		err = errors.Join(err, fmt.Errorf("%s has ended by itself, see its log in %s: %s", e.Process, b.Logs, cmp.Or(e.Panic, "no panic")))
	}
	return err
}

// addNode notes a node's addresses and processes, and switches their profilers on.
func (b *bench) addNode(n *cluster.Node) error {
	n.Node.Unset(flags.RelayPolicy.Name) // the cluster's is not init's
	n.Node.Set(flags.RPCProxies.Name, caller.Proxy)
	var errs []error
	profile := func(c *network.Command, enable string) footprint.Profiler {
		port, err := freeport.Reserve()
		errs = append(errs, err)
		c.Set(enable, true).Set("pprof.addr", "127.0.0.1").Set("pprof.port", port)
		return footprint.Profiler(port)
	}
	owner := fmt.Sprint("operator ", len(b.nodes))
	if len(b.nodes) >= b.report.RealOperators {
		owner = "follower"
	}
	b.processes = append(b.processes, process{owner + " op-node", n.PID, n.NodeDir(), profile(n.Node, "pprof.enabled")})
	node := history.Node{Sequencer: n.URL(network.SequencerRPC, 0), Engines: map[uint64]string{}}
	for _, chain := range schedule.Chains {
		node.Engines[chain] = n.URL(network.Public, chain)
		p := process{name: fmt.Sprint(owner, " client ", chain), pid: func() int { return n.EnginePID(chain) }, dir: n.Clients[chain].Get("datadir")}
		if b.Programs.Engines != devnet.Reth {
			p.profiler = profile(n.Clients[chain], "pprof")
		}
		b.processes = append(b.processes, p)
	}
	b.nodes = append(b.nodes, node)
	return errors.Join(errs...)
}

// footprints measures all processes, and leaves their heap profiles beside the logs, under a label.
func (b *bench) footprints(ctx context.Context, label string) (all []Footprint, _ error) {
	for _, p := range b.processes {
		f, err := p.footprint(ctx, filepath.Join(b.Logs, strings.ReplaceAll(p.name+" "+label, " ", "-")+".pprof"))
		if err != nil {
			return nil, fmt.Errorf("measuring %s: %w", p.name, err)
		}
		all = append(all, f)
	}
	return all, nil
}

func (p process) footprint(ctx context.Context, profile string) (f Footprint, err error) {
	f.Process = p.name
	f.Resident, err = footprint.Resident(p.pid())
	if err != nil {
		return f, err
	}
	f.Disk, err = footprint.Disk(p.dir)
	if err != nil || p.profiler == 0 {
		return f, err
	}
	f.Heap, err = p.profiler.Heap(ctx, profile)
	return f, err
}

// growth is the difference of two results of footprints.
func growth(before, after []Footprint) (all []Footprint) {
	for i, f := range after {
		all = append(all, Footprint{f.Process, f.Heap - before[i].Heap, f.Resident - before[i].Resident, f.Disk - before[i].Disk})
	}
	return all
}
