// Package excess asks a node for too much: at every public method, at and past each limit, and in crowds. It runs the released
// programs, and judges their answers, their memory and their blocks.
//
// All requests come from the loopback, to which no limit per address applies. So they show what all addresses together can do.
package excess

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/gateway"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/check"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/cluster"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/footprint"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/wallet"
)

// maxResident is the cap on each process's memory, garbage included. A run ends as soon as one exceeds it.
const maxResident = 2 << 30

var home, away = schedule.Chains[0], schedule.Chains[1]

// Config says what is run.
type Config struct {
	Seed      uint64
	Programs  cluster.Programs
	Dir, Logs string
	Out       io.Writer
}

// Node is an operator that is alone, with the clients of two chains..
type Node struct {
	Config
	cluster  *cluster.Cluster
	operator *cluster.Node
	dice     *rand.Rand
	rich     devnet.Account
	bundler  devnet.Account
	subjects subjects

	sequencer, gateway, wallet, client string // URLs; all but the first are of the home chain

	seen    *recorder.Recorder
	machine *chaos.Machine
	memory  *generator.Generator
	began   time.Time

	mu    sync.Mutex
	peaks map[string]int // by process
	slow  []slowness
}

// slowness is a fault unless the machine was overloaded at its time.
type slowness struct {
	began, ended time.Time
	what         error
}

// Adjust opens what init leaves closed: the clients' tracers, and the RPC for wallets.
func Adjust(n *cluster.Node) error {
	for _, c := range n.Clients {
		c.Set("http.api", c.Get("http.api")+",debug")
	}
	n.Node.Set("shared-sequencer.wallets", fmt.Sprintf("%d=%s", home, n.URL(network.Public, home)))
	return nil
}

// Start returns when the chains are on time. The context that it returns ends when a process exceeds its memory.
func Start(ctx context.Context, cfg Config) (_ *Node, _ context.Context, err error) {
	n := &Node{Config: cfg, dice: rand.New(rand.NewPCG(cfg.Seed, 0)), rich: devnet.MustFresh(), bundler: devnet.MustFresh(), peaks: map[string]int{}}
	state := contracts()
	state[n.rich.Address] = types.Account{Balance: new(big.Int).Mul(big.NewInt(1000), big.NewInt(params.Ether))}
	state[n.bundler.Address] = state[n.rich.Address]
	plan := schedule.Schedule{Operators: 1, Subblocks: 4, BlockTimes: map[uint64]uint64{home: 2, away: 2}}
	n.cluster, err = cluster.Start(ctx, cluster.Config{
		Schedule: plan.Slowed(pace.Seconds(1)), Programs: cfg.Programs, Gateway: true, Direct: true, Adjust: Adjust,
		State: map[uint64]types.GenesisAlloc{home: state, away: contracts()}, Dir: cfg.Dir, Logs: cfg.Logs, Log: log.NewLogger(log.DiscardHandler()),
	})
	if err != nil {
		return nil, nil, err
	}
	n.operator = n.cluster.Nodes[0]
	n.sequencer, n.client = n.operator.URL(network.SequencerRPC, 0), n.operator.URL(network.Public, home)
	n.gateway, n.wallet = fmt.Sprint(n.sequencer, gateway.Path, home), n.walletOf(0)
	ctx, exceeded := context.WithCancelCause(ctx)
	engines := map[uint64]string{home: n.client, away: n.operator.URL(network.Public, away)}
	n.seen = recorder.Start(ctx, recorder.Config{Nodes: []history.Node{{Sequencer: n.sequencer, Engines: engines}}})
	n.machine = chaos.WatchMachine(ctx)
	n.memory = generator.Start(ctx, exceeded, generator.Flow{Every: 50 * time.Millisecond, Send: n.measure})
	if err := devnet.Within(ctx, pace.Hung(), n.prepare); err != nil {
		return nil, nil, errors.Join(err, n.Close())
	}
	n.began = time.Now()
	return n, ctx, nil
}

func (n *Node) walletOf(session int) string {
	return fmt.Sprintf("%s%s%s/%d", n.sequencer, wallet.Path, common.BigToHash(big.NewInt(int64(session))), home)
}

func (n *Node) awaitOnTime(ctx context.Context) error {
	return devnet.WaitFor(ctx, "the chains to be on time", func(context.Context) (bool, error) {
		return len(n.seen.Late(pace.Of(2*time.Second))) == 0, nil
	})
}

func (n *Node) measure(context.Context, int) error {
	pids := map[string]int{"op-node": n.operator.PID(), "op-geth": n.operator.EnginePID(home), "the other op-geth": n.operator.EnginePID(away)}
	for name, pid := range pids {
		resident, _ := footprint.Resident(pid) // Close reports one that has ended
		n.mu.Lock()
		n.peaks[name] = max(n.peaks[name], resident)
		n.mu.Unlock()
		if resident > maxResident {
			return fmt.Errorf("%s has %d MiB in memory, expected at most %d", name, resident>>20, maxResident>>20)
		}
	}
	return nil
}

// reportPeaks prints the most memory since its last call.
func (n *Node) reportPeaks(of string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	fmt.Fprint(n.Out, of)
	for _, name := range slices.Sorted(maps.Keys(n.peaks)) {
		fmt.Fprintf(n.Out, "; %s %d MiB", name, n.peaks[name]>>20)
	}
	fmt.Fprintln(n.Out)
	clear(n.peaks)
}

// OnTime judges the answers and blocks so far, but for those of times at which the machine was overloaded. It returns the number
// of blocks that it has judged.
func (n *Node) OnTime(ctx context.Context) (judged int, _ error) {
	ended := time.Now()
	if err := devnet.Within(ctx, pace.Hung(), n.awaitOnTime); err != nil {
		return 0, err
	}
	var faults []error
	for _, s := range n.slow {
		if !n.machine.Overloaded(s.began) && !n.machine.Overloaded(s.ended) {
			faults = append(faults, s.what)
		}
	}
	late, latest := 0, time.Duration(0)
	for _, head := range n.seen.Heads() {
		due := time.Unix(int64(head.Time), 0)
		if due.Before(n.began) || due.After(ended) || n.machine.Overloaded(due) {
			continue
		}
		judged++
		latest = max(latest, head.Late())
		if head.Late() > pace.Of(check.Punctual) {
			late++
		}
	}
	fmt.Fprintf(n.Out, "%d of %d judged blocks were late; the latest came %v after its timestamp\n", late, judged, latest.Round(time.Millisecond))
	if margin := 2 + judged*check.MarginPercent/100; late > margin {
		faults = append(faults, fmt.Errorf("%d of %d blocks were late, expected at most %d", late, judged, margin))
	}
	return judged, errors.Join(faults...)
}

// Close fails if a process has ended by itself.
func (n *Node) Close() (err error) {
	n.memory.Stop()
	n.machine.Stop()
	n.seen.Stop()
	for _, e := range n.cluster.Exits() {
		err = errors.Join(err, fmt.Errorf("%s has ended by itself, see its log in %s: %s", e.Process, n.Logs, cmp.Or(e.Panic, "no panic")))
	}
	return errors.Join(err, n.cluster.Close())
}
