// Package bench measures the shared sequencer beside stock upstream and an earlier release, in one run on one machine.
// README.md describes the scenarios. Each system has fresh chains and an L1 of its own.
package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/prometheus/procfs"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
)

// Config says what is measured. Start with DefaultConfig.
type Config struct {
	Devnet devnet.Config // what is not set by the scenarios; its Reth, if it has one, is the unpatched client
	Stock  string        // directory of stock's binaries, op-node and op-geth
	Node   string        // our op-node; Devnet.Geth is our op-geth
	Quick  bool          // short rounds, and fewer
	Rounds int           // beside stock; 0: each scenario's own number
	Only   []string      // names of scenarios; empty: all
	Commit string        // of the project
	Out    io.Writer     // progress
	Log    log.Logger

	// Rows selects those of the scenario set by their names, or the writes of the scenario gateway. nil: all.
	Rows *regexp.Regexp

	Profiles  string // directory for CPU profiles; empty: none are taken
	RethBuild string // how Devnet.Reth was compiled
	// Previous is the directory of an earlier release's op-node, op-geth and devnet, and PreviousName its name. Empty: none.
	Previous, PreviousName string
	Save                   func(*Report) error // called after each measurement; may be nil

	oneChain bool // in place of Chains
	large    struct {
		root string
		of   map[devnet.EngineMode]largeState
	}
}

// DefaultConfig measures everything.
func DefaultConfig(out io.Writer, l log.Logger) Config {
	c := Config{Devnet: devnet.DefaultConfig(l), Stock: filepath.Join("build", "stock"), Node: filepath.Join("bin", "op-node"), Out: out, Log: l}
	c.Devnet.Geth = filepath.Join("bin", "op-geth")
	return c
}

func (c *Config) stockNode() string { return filepath.Join(c.Stock, "op-node") }
func (c *Config) stockGeth() string { return filepath.Join(c.Stock, "op-geth") }

// unpatched is the client without this project's patches.
func (c *Config) unpatched() devnet.EngineMode {
	if c.Devnet.Reth != "" {
		return devnet.Reth
	}
	return devnet.Stock
}

// engineNames are those in reports.
var engineNames = map[devnet.EngineMode]string{devnet.Process: OurGeth, devnet.Stock: StockGeth, devnet.Reth: Reth}

// on is base with a kind of engine.
func (c *Config) on(engines devnet.EngineMode, chains []uint64) devnet.Config {
	dc := c.base(chains)
	dc.Engines = engines
	if engines == devnet.Stock {
		dc.Geth = c.stockGeth()
	}
	return dc
}

// deployedChains are those of a deployment, and of its large state.
func (c *Config) deployedChains() []uint64 {
	if c.oneChain {
		return chainIDs(1)
	}
	return chainIDs(Chains)
}

// pick is one of two values.
func (c *Config) pick(quick, full int) int {
	if c.Quick {
		return quick
	}
	return full
}

// windowSeconds spans op-reth's writes to disk, at blocks of one second. A shorter window could miss them all.
func (c *Config) windowSeconds() int { return c.pick(1, 2) * reth.WritesEvery }

// scenario is a part of the report.
type scenario struct {
	name  string
	run   func(c *Config, ctx context.Context, r *Report)
	extra bool // it runs only when it is named
}

func scenarios() []scenario {
	return []scenario{
		{name: "mixed", run: (*Config).mixed},
		{name: "gateway", run: (*Config).gateway},
		{name: "set", run: (*Config).set},
		{name: "client", run: (*Config).onClient},
		{name: "stock", run: (*Config).onGeth},
		{name: "latency", run: (*Config).latency},
		{name: "scale", run: (*Config).scale},
		{name: "dependency-sets", run: (*Config).dependencySets, extra: true},
		{name: "overhead", run: (*Config).lightAlone, extra: true},
		{name: "bundles", run: (*Config).bundlesAlone, extra: true},
		{name: "catch-up", run: (*Config).catchUp, extra: true},
	}
}

// attempt runs one measurement within a time, and saves the report. A failure is noted there, and the run goes on.
func (c *Config) attempt(ctx context.Context, r *Report, what string, limit time.Duration, f func(context.Context) error) bool {
	if ctx.Err() != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	fmt.Fprintf(c.Out, "%6v  %s\n", time.Since(r.When).Round(time.Second), what)
	delete(r.Failed, what)
	err := f(ctx)
	if err != nil {
		r.Failed[what] = err.Error()
		fmt.Fprintf(c.Out, "  FAILED: %v\n", err)
	}
	r.Minutes = round(time.Since(r.When).Minutes())
	if c.Save != nil {
		if err := c.Save(r); err != nil {
			fmt.Fprintf(c.Out, "  not saved: %v\n", err)
		}
	}
	return err == nil
}

// Scenarios are the names that Config.Only takes.
func Scenarios() (out []string) {
	for _, s := range scenarios() {
		out = append(out, s.name)
	}
	return out
}

// Run measures, and adds what it found to the report. It goes on after a measurement that fails, and names those in its error.
func Run(ctx context.Context, cfg Config, r *Report) error {
	for _, path := range []string{cfg.stockNode(), cfg.stockGeth()} {
		if _, err := os.Stat(path); err != nil {
			return fmt.Errorf("stock's binary %s: %w: `make stock` makes it", path, err)
		}
	}
	for _, p := range cfg.sharedOn(devnet.Process) {
		_, noNode := exec.LookPath(p.node)
		_, noGeth := exec.LookPath(p.geth)
		if err := cmp.Or(noNode, noGeth); err != nil {
			return fmt.Errorf("our program: %w: `make bench` builds it", err)
		}
	}
	start := time.Now()
	m, err := thisMachine()
	if err != nil {
		return err
	}
	r.Command = "make bench"
	if cfg.Quick {
		r.Command += " QUICK=1"
	}
	if len(cfg.Only) > 0 {
		r.Command += " ONLY=" + strings.Join(cfg.Only, ",")
	}
	if cfg.Rows != nil {
		r.Command += fmt.Sprintf(" ROWS='%s'", cfg.Rows)
	}
	if cfg.Rounds > 0 {
		r.Command += fmt.Sprintf(" ROUNDS=%d", cfg.Rounds)
	}
	if r.Versions, err = versions(cfg.Commit, filepath.Join(cfg.Stock, "versions.json")); err != nil {
		return err
	}
	if cfg.Devnet.Reth != "" {
		r.Command += " RETH=<path>"
		out, err := exec.CommandContext(ctx, cfg.Devnet.Reth, "-V").Output()
		if err != nil {
			return fmt.Errorf("version of %s: %w", cfg.Devnet.Reth, err)
		}
		r.Versions.OpReth = strings.TrimSpace(string(out))
		r.Versions.OpRethBuild = cfg.RethBuild
	}
	if cfg.Previous != "" {
		r.Command += " PREVIOUS=" + cfg.PreviousName
		r.Versions.Previous = cfg.PreviousName
	}
	r.Client = engineNames[cfg.unpatched()]
	r.When, r.Quick, r.Machine = start.UTC().Truncate(time.Second), cfg.Quick, m
	if m.Load > float64(m.CPUs) {
		fmt.Fprintf(cfg.Out, "the machine has other work (load %.1f): figures will not be those of the software\n", m.Load)
	}
	if cfg.large.root, err = os.MkdirTemp("", "devnet-"); err != nil {
		return err
	}
	defer os.RemoveAll(cfg.large.root)
	cfg.large.of = map[devnet.EngineMode]largeState{}
	r.Failed = orEmpty(r.Failed)
	r.Figures = orEmpty(r.Figures)
	r.Ramps = orEmpty(r.Ramps)
	for _, s := range scenarios() {
		if slices.Contains(cfg.Only, s.name) || !s.extra && len(cfg.Only) == 0 {
			s.run(&cfg, ctx, r)
		}
	}
	if len(r.Failed) > 0 {
		return fmt.Errorf("failed: %s", strings.Join(slices.Sorted(maps.Keys(r.Failed)), "; "))
	}
	return ctx.Err()
}

func orEmpty[V any](m map[string]V) map[string]V {
	if m == nil {
		return map[string]V{}
	}
	return m
}

// round keeps three places behind the point.
func round(v float64) float64 { return math.Round(v*1000) / 1000 }

// Merge adds the parts of the report in a file, which other programs have measured.
func (r *Report) Merge(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, r); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func thisMachine() (Machine, error) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return Machine{}, err
	}
	mem, err1 := fs.Meminfo()
	load, err2 := fs.LoadAvg()
	kernel, err3 := os.ReadFile("/proc/sys/kernel/osrelease")
	cpus, err4 := fs.CPUInfo()
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return Machine{}, err
	}
	m := Machine{
		CPU: cpus[0].ModelName, CPUs: runtime.NumCPU(), Kernel: strings.TrimSpace(string(kernel)), Go: runtime.Version(), Load: load.Load1,
	}
	if mem.MemTotalBytes != nil {
		m.MemoryGB = round(float64(*mem.MemTotalBytes) / (1 << 30))
	}
	return m, nil
}

// versions are those of stock, by the file that came with its binaries, and of what is linked
// into this program.
func versions(commit, file string) (Versions, error) {
	v := Versions{Commit: commit}
	data, err := os.ReadFile(file)
	if err != nil {
		return v, fmt.Errorf("versions of stock: %w: `make stock` makes it", err)
	}
	if err := json.Unmarshal(data, &v); err != nil {
		return v, fmt.Errorf("%s: %w", file, err)
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, d := range info.Deps {
			if d.Path == "github.com/cometbft/cometbft" {
				v.CometBFT = d.Version
			}
		}
	}
	return v, nil
}

// sig keeps four significant digits.
func sig(v float64) float64 {
	f, err := strconv.ParseFloat(strconv.FormatFloat(v, 'g', 4, 64), 64)
	if err != nil {
		return v
	}
	return f
}
