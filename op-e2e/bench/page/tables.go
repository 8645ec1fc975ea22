package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/bench"
)

type results struct{ bench.Report }

// section is Markdown, or empty if the report has nothing for it.
type section struct{ name, text string }

func (r *results) sections() []section {
	return []section{
		{"run", r.circumstances()},
		{"headline", r.headline()},
		{"workload", r.workload()},
		{"gateway", r.gateway()},
		{"set", r.set()},
		{"client", r.comparison(r.Client, r.Client)},
		{"op-geth", r.comparison(bench.StockGeth, bench.OurGeth)},
		{"latency", r.latencies()},
		{"gas", r.gas()},
		{"chains", r.chains()},
		{"operators", r.operators()},
	}
}

func (r *results) of(sequencer, client string, f bench.Figure) bench.Values {
	return r.Figures[bench.SystemName(sequencer, client)][f]
}

func (r *results) circumstances() string {
	m, v := r.Machine, r.Versions
	text := fmt.Sprintf("- Run: `%s` at commit %s, on %s.\n", r.Command, cmp.Or(v.Commit, "unknown"), r.When.Format(time.DateOnly))
	text += fmt.Sprintf("- Machine: %s, %d cores, %.0f GB of memory, Linux %s, load average %.1f at the start.\n", m.CPU, m.CPUs, m.MemoryGB, m.Kernel, m.Load)
	text += fmt.Sprintf("- Software: %s, optimism %s, op-geth %s, CometBFT %s.%s\n", m.Go, v.Optimism, v.OpGeth, v.CometBFT, r.rethBuild())
	if v.OpReth != "" {
		text += fmt.Sprintf("  It reports its version as %q.\n", v.OpReth)
	}
	if len(r.Failed) > 0 {
		text += "- Failed, and missing below in whole or in part: " + strings.Join(slices.Sorted(maps.Keys(r.Failed)), "; ") + ".\n"
	}
	return text
}

func (r *results) rethBuild() string {
	if r.Client != bench.Reth {
		return ""
	}
	return " op-reth was built with " + cmp.Or(r.Versions.OpRethBuild, "unrecorded settings") + "."
}

// line is a figure, and its name in a table.
type line struct {
	figure bench.Figure
	name   string
}

var (
	lightCPU   = line{bench.LightCPU, "CPU time for a block of ten transfers, ms"}
	lightP50   = line{bench.LightP50, "From sending a transaction to its block, p50, ms"}
	messageP50 = line{bench.MessageP50, "From sending a message to its execution, p50, ms"}
)

// three are the systems that run the real workload.
func (r *results) three() []string {
	return []string{bench.SystemName(bench.Stock, r.Client), bench.SystemName(bench.Ours, r.Client), bench.SystemName(bench.Ours, bench.OurGeth)}
}

func (r *results) ofThree(name string, cell func(system string) string) []string {
	row := []string{name}
	for _, system := range r.three() {
		row = append(row, cell(system))
	}
	return row
}

func (r *results) spreads(l line) []string {
	return r.ofThree(l.name, func(system string) string { return spread(r.Figures[system][l.figure]) })
}

// ratios compares a figure of each of our systems with some other values.
func (r *results) ratios(name string, f bench.Figure, to func(client string) bench.Values) []string {
	row := []string{name, none}
	for _, client := range []string{r.Client, bench.OurGeth} {
		row = append(row, ratio(r.of(bench.Ours, client, f), to(client)))
	}
	return row
}

func (r *results) toStock(f, stocks bench.Figure) []string {
	return r.ratios("… to stock", f, func(string) bench.Values { return r.of(bench.Stock, r.Client, stocks) })
}

func (r *results) workload() string {
	previous := r.Versions.Previous
	return table([][]string{
		r.spreads(line{bench.MixedRate, "Transactions a second"}), r.toStock(bench.MixedRate, bench.MixedRate),
		r.ratios("… to "+previous, bench.MixedRate, func(client string) bench.Values { return r.of(previous, client, bench.MixedRate) }),
		r.spreads(line{bench.MixedGas, "Mgas a second"}), r.spreads(line{bench.MixedGasPerCPU, "Mgas per CPU second"}),
		r.ofThree("The last rate tried", r.lastStep), r.spreads(line{bench.MixedFull, "Fullest step, % of the gas or DA limit"}),
	}, append([]string{"at the highest sustained rate"}, r.three()...)...)
}

func (r *results) gateway() string {
	own := func(f bench.Figure) func(string) bench.Values {
		return func(client string) bench.Values { return r.of(bench.Ours, client, f) }
	}
	return table([][]string{
		r.spreads(line{bench.GatewayRate, "Real workload"}), r.toStock(bench.GatewayRate, bench.GatewayRate),
		r.ratios("… CPU for each, the client's to the gateway's", bench.DirectCPU, own(bench.GatewayCPU)),
		r.spreads(line{bench.EstimatedRate, "With an estimate before each"}), r.toStock(bench.EstimatedRate, bench.EstimatedRate),
		r.spreads(line{bench.CallRate, "As `eth_call`"}), r.ratios("… to the client", bench.CallRate, own(bench.DirectCallRate)),
		r.spreads(line{"coldCallsPerSecond", "`eth_call` of state that is in no cache"}), r.ratios("… to the client", "coldCallsPerSecond", own("directColdCallsPerSecond")),
		r.spreads(line{bench.RemoteMixRate, "With a twentieth of remote swaps"}),
		r.spreads(line{bench.LocalWriteRate, "Local writes"}), r.spreads(line{bench.RemoteWriteRate, "Remote writes"}),
		r.ratios("… to local writes", bench.RemoteWriteRate, own(bench.LocalWriteRate)),
		r.spreads(line{"misledWritesPerSecond", "Remote writes whose sketches are all false"}),
		r.writesInASet(),
	}, append([]string{"transactions a second"}, r.three()...)...)
}

// backlog returns the figures of a system under a backlog.
func (r *results) backlog(system string, operators int, blockTime uint64) map[bench.Figure]bench.Values {
	return r.Figures[bench.BacklogName(system, operators, blockTime)]
}

func (r *results) set() string {
	var rows [][]string
	for _, blockTime := range []uint64{1, 2} {
		stock := r.backlog(r.three()[0], 1, blockTime)[bench.BacklogGas]
		for _, system := range r.three() {
			var alone bench.Values
			for operators := 1; operators <= 2; operators++ {
				f := r.backlog(system, operators, blockTime)
				gas := f[bench.BacklogGas]
				rows = append(rows, []string{
					bench.BacklogName(system, operators, blockTime), spread(gas), ratio(gas, stock), ratio(gas, alone),
					spread(f[bench.BacklogSpread]), spread(f[bench.BacklogLost]), spread(f[bench.BacklogRamp]), spread(f[bench.BacklogFull]),
				})
				alone = gas
			}
		}
	}
	return table(rows, "system", "Mgas a second", "to stock", "to one operator", "spread", "lost rounds", "slots until full", "% of the gas or DA limit") + r.setBesidePrevious()
}

// setBesidePrevious compares each of our rows with the earlier release's, and a set of both with one of the earlier release.
func (r *results) setBesidePrevious() string {
	previous := r.Versions.Previous
	var rows [][]string
	for _, blockTime := range []uint64{1, 2} {
		for _, client := range []string{r.Client, bench.OurGeth} {
			for _, row := range []struct {
				sequencer string
				operators int
			}{{bench.Ours, 1}, {bench.Ours, 2}, {bench.Ours + " and " + previous, 2}} {
				system := bench.SystemName(row.sequencer, client)
				now, before := r.backlog(system, row.operators, blockTime), r.backlog(bench.SystemName(previous, client), row.operators, blockTime)
				if now == nil || before == nil {
					continue
				}
				rows = append(rows, []string{
					bench.BacklogName(system, row.operators, blockTime), spread(now[bench.BacklogGas]), spread(before[bench.BacklogGas]),
					ratio(now[bench.BacklogGas], before[bench.BacklogGas]), spread(now[bench.BacklogLost]), spread(before[bench.BacklogLost]),
				})
			}
		}
	}
	if rows == nil {
		return ""
	}
	return "\n" + table(rows, "system", "Mgas a second", previous, "to "+previous, "lost rounds", "lost by "+previous)
}

// lastStep says what has ended a ramp.
func (r *results) lastStep(system string) string {
	steps := r.Ramps[system]
	if len(steps) == 0 {
		return none
	}
	last := steps[len(steps)-1]
	if last.Missed > 0 {
		return number(last.Offered) + ": missed a slot"
	}
	return number(last.Offered) + ": included " + number(last.Included)
}

func (r *results) comparison(stockClient, ourClient string) string {
	header, previous := []string{"figure", bench.SystemName(bench.Stock, stockClient), bench.SystemName(bench.Ours, ourClient), "ours / stock"}, r.Versions.Previous
	if previous != "" {
		header = append(header, previous, "ours / "+previous)
	}
	var rows [][]string
	for _, l := range []line{
		{bench.TransferRate, "Saturation: transfers a second"}, {bench.TransferGasPerCPU, "Saturation: Mgas per CPU second"},
		{bench.TransferFull, "Saturation: % of the DA limit"},
		lightCPU, {bench.EmptyCPU, "CPU time for an empty block, ms"}, {bench.LightMemory, "Memory under light load, MB"},
		lightP50, {bench.LightP99, "The same, p99"}, messageP50, {bench.MessageSlots, "Slots between its two blocks"},
		{bench.BundleRate, "Bundles a second"}, {bench.BundleCPU, "CPU time for a bundle, ms"},
	} {
		stock, ours, earlier := r.of(bench.Stock, stockClient, l.figure), r.of(bench.Ours, ourClient, l.figure), r.of(previous, ourClient, l.figure)
		rows = append(rows, []string{l.name, spread(stock), spread(ours), ratio(ours, stock), spread(earlier), ratio(ours, earlier)}[:len(header)])
	}
	return table(rows, header...)
}

func (r *results) latencies() string {
	var rows [][]string
	for _, l := range r.Latency {
		rows = append(rows, []string{
			l.Engines, l.Distance, percentiles(l.TransactionP50, l.TransactionP99), percentiles(l.RemoteP50, l.RemoteP99), percentiles(l.CallP50, l.CallP99),
			percentiles(l.BundleP50, l.BundleP99), ratio(bench.Values{l.BundleP99}, bench.Values{l.BundleP50}), strconv.Itoa(l.Bundles),
		})
	}
	return table(rows, "client", "one-way delay", "plain transaction", "remote call", "intent", "bundle", "its p99 over p50", "bundles sent")
}

func (r *results) gas() string {
	if len(r.Gas) == 0 {
		return ""
	}
	var rows [][]string
	for _, calls := range []string{"1", "4", "16"} {
		rows = append(rows, []string{calls, grouped(r.Gas["transaction="+calls]), grouped(r.Gas["intent="+calls]), grouped(r.Gas["messages="+calls])})
	}
	return table(rows, "calls", "in an ordinary transaction", "in an intent", "by messages") + "\nCreating a proxy costs " + number(r.Gas["proxy"]) + " gas more.\n"
}

func (r *results) chains() string {
	var rows [][]string
	for _, s := range r.Scale {
		ours := r.Scale[slices.IndexFunc(r.Scale, func(o bench.Scale) bool { return o.Chains == s.Chains })]
		cores := number(s.CPU / 1000)
		if ours.Sequencer != s.Sequencer {
			cores += "; ours / this: " + ratio(bench.Values{ours.CPU}, bench.Values{s.CPU})
		}
		rows = append(rows, []string{
			fmt.Sprintf("%d, %s", s.Chains, s.Sequencer), cores, number(s.Memory), fmt.Sprintf("%d of %d", s.Missed, s.Slots*s.Chains), fmt.Sprintf("%v, then %v", s.SafeAge[0], s.SafeAge[1]),
		})
	}
	return table(rows, "chains", "cores", "memory, MB", "late blocks", "oldest safe head, s")
}

func (r *results) operators() string {
	var rows [][]string
	for _, o := range r.Operators {
		rows = append(rows, []string{strconv.Itoa(o.Operators), grouped(float64(o.Bytes >> 10)), percentiles(o.P50, o.P99), number(o.Sent / 1024), number(o.CPU)})
	}
	return table(rows, "operators", "subblock, KiB", "commit p50 / p99, ms", "sent, KiB", "CPU time, ms")
}

// writesInASet is a row of the gateway's table.
func (r *results) writesInASet() []string {
	return r.ofThree("Remote writes, a set of two to one operator", func(system string) string {
		return ratio(r.backlog(system, 2, 1)[bench.RemoteWriteRate], r.backlog(system, 1, 1)[bench.RemoteWriteRate])
	})
}
