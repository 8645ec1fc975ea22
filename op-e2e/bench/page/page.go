package main

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
)

// page is Markdown, and the charts it shows.
type page struct {
	strings.Builder
	images string // where the page finds its plots
	charts []chart
}

func (p *page) heading(text string) { fmt.Fprintf(p, "## %s\n\n", text) }

func (p *page) text(format string, args ...any) { fmt.Fprintf(p, format+"\n\n", args...) }

// table says once what is the same in all rows.
func (p *page) table(header []string, rows [][]string) {
	var same []string
	for i := len(header) - 1; i > 0 && len(rows) > 1; i-- {
		if slices.ContainsFunc(rows, func(row []string) bool { return row[i] != rows[0][i] }) {
			continue
		}
		if rows[0][i] != none {
			same = append(same, header[i]+" "+rows[0][i])
		}
		header = slices.Delete(slices.Clone(header), i, i+1)
		for j := range rows {
			rows[j] = slices.Delete(slices.Clone(rows[j]), i, i+1)
		}
	}
	if len(same) > 0 {
		slices.Reverse(same)
		p.text("In all rows: %s.", strings.Join(same, "; "))
	}
	p.row(header)
	p.WriteString(strings.Repeat("|---", len(header)) + "|\n")
	for _, row := range rows {
		p.row(row)
	}
	p.WriteString("\n")
}

func (p *page) row(cells []string) {
	for _, c := range cells {
		p.WriteString("| " + strings.ReplaceAll(c, "|", `\|`) + " ")
	}
	p.WriteString("|\n")
}

func (p *page) chart(c chart) {
	if !slices.ContainsFunc(c.series, func(s series) bool { return len(s.values) > 0 }) {
		return // what it shows was not measured
	}
	p.charts = append(p.charts, c)
	p.text("![%s](%s)", c.title, path.Join(p.images, c.file()))
}

// section is what the page says about one part of a run.
type section struct {
	title string
	ran   func(*Report) bool
	write func(*page, *Report)
}

var sections = []section{
	{"A real chain's workload", func(r *Report) bool { return len(r.Mixed) > 0 }, writeMixed},
	{"Latency", func(r *Report) bool { return len(r.Latency) > 0 }, writeLatency},
	{"On an unpatched client", func(r *Report) bool { return r.OnClient != nil }, writeOnClient},
	{"Saturation", func(r *Report) bool { return len(r.Saturation) > 0 }, writeSaturation},
	{"Overhead", func(r *Report) bool { return r.Overhead != nil }, writeOverhead},
	{"Bundles", func(r *Report) bool { return r.CrossChain != nil && len(r.CrossChain.Bundles) > 0 }, writeBundles},
	{"Bundles that conflict", func(r *Report) bool { return r.CrossChain != nil && r.CrossChain.Conflict != nil }, writeConflict},
	{"Messages", func(r *Report) bool { return r.CrossChain != nil && r.CrossChain.Messages != nil }, writeMessages},
	{"Number of chains", func(r *Report) bool { return len(r.Scale) > 0 }, writeScale},
	{"Number of operators", func(r *Report) bool { return len(r.Operators) > 0 }, writeOperators},
	{"Following", func(r *Report) bool { return len(r.Follower) > 0 }, writeFollower},
	{"A big slot", func(r *Report) bool { return r.BigSlot != nil }, writeBigSlot},
	{"Catching up", func(r *Report) bool { return r.CatchUp != nil }, writeCatchUp},
}

// notRun are the titles of the sections that have nothing to say.
func notRun(r *Report) (titles []string) {
	for _, s := range sections {
		if !s.ran(r) {
			titles = append(titles, s.title)
		}
	}
	return titles
}

func render(r *Report, notes, images string) *page {
	p := &page{images: images}
	writeIntroduction(p, r)
	writeSummary(p, expectations(r))
	for _, s := range sections {
		if s.ran(r) {
			p.heading(s.title)
			s.write(p, r)
		}
	}
	if notes != "" {
		p.WriteString(notes + "\n\n")
	}
	if titles := notRun(r); len(titles) > 0 {
		p.text("Not run: %s.", strings.ToLower(strings.Join(titles, ", ")))
	}
	return p
}

func writeIntroduction(p *page, r *Report) {
	p.text("<!-- Written by make bench-page: edit op-e2e/bench/page instead. -->")
	p.text("# Benchmarks")
	p.text("`make bench` measures the shared sequencer (*ours*) beside the OP Stack without it (*stock*), and `make bench-page` writes this page. " +
		"`make bench QUICK=1` is shorter and rougher. Rounds take turns on one machine, with the load and L1: read the ratios.")
	p.text("- Both are compiled as a release is. **Stock** is an op-node and an op-geth for each chain; that has this project's rules of upgrades.\n" +
		"- **Ours** is one op-node, and this project's op-geth for each chain, unless a section says otherwise.\n" +
		"- A cell is the median of the rounds, with the least and the most if they differ from it by more than a fifth. CPU is processor time, of sequencer and engines.")
	m, v := r.Machine, r.Versions
	p.text("Measured on %s with `%s` (%s, %s minutes): %s, %s, %s GB of memory, kernel %s, %s, load %s at the start. Ours is commit %s, with optimism %s, op-geth %s and CometBFT %s.",
		r.When.UTC().Format("2006-01-02 15:04")+" UTC", r.Command, kind(r.Quick), number(r.Minutes),
		m.CPU, count(m.CPUs, "CPU"), number(m.MemoryGB), m.Kernel, m.Go, number(m.Load), v.Commit, v.Optimism, v.OpGeth, v.CometBFT)
	if m.Load > idleLoad {
		p.text("The machine had other work when the run began, which is in the figures.")
	}
}

// idleLoad is the load average above which a machine has other work, as it is in package bench.
const idleLoad = 2

func kind(quick bool) string {
	if quick {
		return "a quick run"
	}
	return "a full run"
}

func writeSummary(p *page, es []expectation) {
	if len(es) == 0 {
		return
	}
	p.heading("Aims")
	rows, n := [][]string{}, 0
	for _, e := range es {
		if e.verdict == met {
			n++
		}
		rows = append(rows, []string{e.what, e.expected, e.measured, string(e.verdict)})
	}
	p.text("%d of %d are met.", n, len(es))
	p.table([]string{"What", "Aim", "Measured", "Verdict"}, rows)
}

func writeMixed(p *page, r *Report) {
	p.text("Four operators, each a process with its two engines beside it, share the machine. Of ten transactions, five transfer a token to a random holder, " +
		"three swap, and two fund a new account. Bundles and synchronous calls write to random holders on both chains. The state is that token's balances, " +
		"and no cache has it at the start. Waiting transactions are executable, but throttled. A slot's time leaves out the votes. " +
		"Latency is from `eth_sendRawTransaction` to the unsafe head.")
	rows := [][]string{}
	for _, m := range r.Mixed {
		rows = append(rows, []string{
			m.Engines, number(float64(m.State) / million), fmt.Sprintf("%d, %d", m.Waiting, m.Unsafe), strconv.Itoa(m.Seconds),
			number(m.Transactions), number(m.Gas / million), fmt.Sprintf("%d, %d", m.Bundles, m.Calls), strconv.Itoa(m.Failed), number(m.Missed),
			number(m.Slot), number(m.NodeCPU) + " + " + number(m.EngineCPU), number(m.NodeMemory), number(m.LatencyP50) + ", " + number(m.LatencyP99),
		})
	}
	p.table([]string{
		"Engines", "State, million slots", "Waiting, unsafe bundles", "Seconds", "Transactions a second", "Mgas/s", "Bundles, calls", "Failed", "Slots missed",
		"A slot's time, ms", "An operator's CPU for a slot, op-node + engines, ms", "op-node, MB", "Latency p50, p99, ms",
	}, rows)
}

func writeOnClient(p *page, r *Report) {
	c := r.OnClient
	client := c.Engines
	if r.Versions.OpReth != "" {
		client += " (" + r.Versions.OpReth + ")"
	}
	p.text("Stock's op-node and ours, both on %s. The load is that of the next two sections: first transfers at saturation, then %d a second.", client, c.Overhead.Rate)
	figures := slices.DeleteFunc(c.Saturation.figures(), func(f figure) bool { return f.pair.zero() })
	p.compare(append(figures, overheadFigures(&c.Overhead)...))
}

func writeLatency(p *page, r *Report) {
	p.text("Milliseconds from sending to one of four operators until it tells of the agreement, with five subblocks in a slot of 1 s. The op-nodes share a process.")
	rows := [][]string{}
	for _, l := range r.Latency {
		rows = append(rows, []string{l.Engines, strconv.Itoa(l.Bundles), number(l.BundleP50), number(l.BundleP99), number(l.CallP50), number(l.TransactionP50), number(l.TransactionP99)})
	}
	p.table([]string{"Engines", "Bundles", "Bundle p50", "Bundle p99", "Synchronous call p50", "Transaction p50", "Transaction p99"}, rows)
}

// figure is a row of a table that compares.
type figure struct {
	name string
	pair Pair
}

// compared are the headings of figures.
var compared = []string{"Figure", "Stock", "Ours", "Ours/stock"}

func (f figure) cells() []string {
	return []string{f.name, spread(f.pair.Stock), spread(f.pair.Ours), ratioText(f.pair.Ours, f.pair.Stock)}
}

func (p *page) compare(figures []figure) {
	rows := [][]string{}
	for _, f := range figures {
		rows = append(rows, f.cells())
	}
	p.table(compared, rows)
}

func writeSaturation(p *page, r *Report) {
	p.text("The load offers transactions as fast as pools take them. %s. The DA footprint is data weighed as gas, with the same limit. "+
		"Where gas or data are at the limit, only their cost says something.",
		saturationSettings(r.Saturation))
	rows := [][]string{}
	for _, s := range r.Saturation {
		for _, f := range s.figures() {
			if !f.pair.zero() {
				rows = append(rows, append([]string{s.Workload}, f.cells()...))
			}
		}
	}
	p.table(append([]string{"Workload"}, compared...), rows)
	p.chart(saturationChart(r.Saturation))
}

// figures leaves out data that were below the limit, and pools that always had enough for a block.
func (s *Saturation) figures() []figure {
	all := []figure{
		{"Gas of all chains, Mgas/s", s.GasPerSecond.in(million)},
		{"Gas for a CPU second, Mgas", s.GasPerCPU.in(million)},
		{"Slots of a chain without a block", s.Missed},
	}
	if data := s.Footprint.all(); len(data) > 0 && slices.Max(data) > 0.9 {
		all = append(all, figure{"DA footprint of the limit, %", s.Footprint.in(percent)})
	}
	if blocks := s.Waiting.all(); len(blocks) > 0 && slices.Min(blocks) < 1 {
		all = append(all, figure{"Least that waited in a pool, blocks", s.Waiting})
	}
	return all
}

// saturationSettings says once what is the same for all workloads.
func saturationSettings(rows []Saturation) string {
	var all []string
	for _, s := range rows {
		all = append(all, fmt.Sprintf("%s, blocks of at most %s Mgas, rounds of %d s",
			count(s.Chains, "chain"), number(float64(s.GasLimit)/million), s.Seconds))
	}
	if len(slices.Compact(slices.Clone(all))) == 1 {
		return "All have " + all[0]
	}
	for i, s := range rows {
		all[i] = s.Workload + " with " + all[i]
	}
	return "They are " + strings.Join(all, "; ")
}

func writeOverhead(p *page, r *Report) {
	o := r.Overhead
	p.text("The cost when nothing crosses chains: %s a second on each of %s, in rounds of %d s.\n\n"+
		"- Latency: from `eth_sendRawTransaction` until the block is the unsafe head. Stock fills a block once, at the beginning of its slot "+
		"(`--miner.recommit`), ours shortly before it is sealed.\n"+
		"- Jitter: the difference between the time from head to head and the block time. Behind: from a block's timestamp until it is the head.",
		count(o.Rate, "transfer"), count(o.Chains, "chain"), o.Seconds)
	figures := overheadFigures(o)
	p.compare(figures)
	p.chart(overheadChart(figures))
}

func overheadFigures(o *Overhead) []figure {
	out := []figure{
		{"Latency p50, ms", o.LatencyP50},
		{"Latency p99, ms", o.LatencyP99},
		{"Jitter p50, ms", o.JitterP50},
		{"Jitter p99, ms", o.JitterP99},
		{"Behind p50, ms", o.BehindP50},
		{"CPU for a block, ms", o.CPU},
		{"Memory, MB", o.Memory},
	}
	if !o.CPUEmpty.zero() {
		out = append(out, figure{"CPU for a block without transactions, ms", o.CPUEmpty})
	}
	return out
}

func writeBundles(p *page, r *Report) {
	p.text("One operator with embedded engines. A bundle has a transfer on every chain. Each of 1500 senders sends the next one when the last one is in blocks.")
	rows := [][]string{}
	for _, b := range r.CrossChain.Bundles {
		rows = append(rows, []string{strconv.Itoa(b.Chains), strconv.Itoa(b.Seconds),
			spread(b.PerSecond), spread(b.Failed), spread(b.Missed), spread(b.CPU)})
	}
	p.table([]string{"Chains", "Seconds of a round", "Executed a second", "Failed", "Slots missed", "CPU for a bundle, ms"}, rows)
}

func writeConflict(p *page, r *Report) {
	c := r.CrossChain.Conflict
	p.text("Of %s bundles, in groups of %d with the same nonce on one of the chains, %s were executed. Transactions of the others in blocks: %s.",
		spread(c.Sent), c.Group, spread(c.Executed), spread(c.Half))
}

func writeMessages(p *page, r *Report) {
	m := r.CrossChain.Messages
	p.text("Plain transactions on one chain send messages to another, in rounds of %d s. Stock has a relayer that watches heads and sends at once. "+
		"Slots and latency are from sending to execution.", m.Seconds)
	p.compare([]figure{
		{"Executed a second", m.PerSecond},
		{"Slots, median", m.Slots},
		{"Slots, most", m.SlotsMax},
		{"Latency p50, ms", m.LatencyP50},
	})
}

func writeScale(p *page, r *Report) {
	scale := byChains(r.Scale)
	p.text("One operator with embedded engines. Late: from a slot's timestamp until its blocks are heads.")
	rows := [][]string{}
	for _, s := range scale {
		rows = append(rows, []string{strconv.Itoa(s.Chains), fmt.Sprintf("%d, %d/s each", s.Busy, s.Rate), strconv.Itoa(s.Seconds),
			strconv.Itoa(s.Slots), strconv.Itoa(s.Missed), number(s.Late), number(s.CPU), number(s.CPUPerChain), number(s.Memory)})
	}
	p.table([]string{"Chains", "With traffic", "Seconds", "Slots", "Missed", "Late p99, ms", "CPU for a slot, ms", "of one chain, ms", "Memory, MB"}, rows)
	p.chart(scaleChart(scale))
	if stages := stagesOf(scale); len(stages) > 0 {
		p.chart(stagesChart(scale, stages))
	}
}

func byChains(rows []Scale) []Scale {
	return slices.SortedStableFunc(slices.Values(rows), func(a, b Scale) int { return a.Chains - b.Chains })
}

func writeOperators(p *page, r *Report) {
	p.text("Commit: from Propose until more than two thirds of the operators have the subblock. Sent and CPU: of one operator.")
	rows := [][]string{}
	for _, o := range r.Operators {
		rows = append(rows, []string{strconv.Itoa(o.Operators), size(float64(o.Bytes)), number(o.OneWayDelay), strconv.Itoa(o.Heights),
			number(o.P50), number(o.P99), size(o.Sent), size(o.SentMax), number(o.CPU)})
	}
	p.table([]string{"Operators", "Subblock", "One way, ms", "Subblocks", "Commit p50, ms", "Commit p99, ms", "Sent, mean", "Sent, most", "CPU for a subblock, ms"}, rows)
	p.chart(commitChart(r.Operators))
	p.chart(sentChart(r.Operators))
}

// label tells a row from the others.
func (f Follower) label() string {
	if f.Known {
		return f.Workload + " it knows"
	}
	return f.Workload + " it does not know"
}

func writeFollower(p *page, r *Report) {
	p.text("The time to verify a slot (decode, open, execute, seal, insert), beside that to build it (open, fill, seal, insert). " +
		"A follower knows the transactions that its pool received by gossip. newPayload: upstream's way, `engine_newPayload` in the same process. " +
		"A follower also checks messages.")
	rows := [][]string{}
	for _, f := range r.Follower {
		rows = append(rows, []string{fmt.Sprintf("%d %s", f.Transactions, f.label()),
			spread(f.Build), spread(f.Verify), spread(f.Stock), spread(f.BuildCPU), spread(f.VerifyCPU), spread(f.StockCPU)})
	}
	p.table([]string{"Transactions", "Build, ms", "Verify, ms", "newPayload, ms", "Build, CPU ms", "Verify, CPU ms", "newPayload, CPU ms"}, rows)
	p.chart(followerChart(r.Follower))
}

func writeBigSlot(p *page, r *Report) {
	b := r.BigSlot
	p.text("A slot of %s, on which %s agree over links of %s ms one way.", size(float64(b.Bytes)), count(b.Operators, "operator"), number(b.Delay))
	p.table([]string{"Build, ms", "Encode, ms", "Verify, ms", "Verify/build", "Commit p50, ms", "Commit p99, ms"},
		[][]string{{spread(b.Build), spread(b.Encode), spread(b.Verify), ratioText(b.Verify, b.Build), number(b.CommitP50), number(b.CommitP99)}})
}

func writeCatchUp(p *page, r *Report) {
	c := r.CatchUp
	p.text("An operator that comes back after %s of %s, with %s a second on each, has caught up in %s s while the others go on: %s slots a second, or %s s for an hour of slots of 1 s.",
		count(c.Slots, "slot"), count(c.Chains, "chain"), count(c.Rate, "transfer"), number(c.Seconds), number(c.SlotsPerSecond), number(c.Hour))
}
