package target

import (
	"context"
	"errors"
	"math"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rpc"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/prometheus/procfs"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/footprint"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/metrics"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const (
	usageEvery, statusEvery, metricsEvery = 250 * time.Millisecond, time.Second, 2500 * time.Millisecond
	// askTime bounds one question.
	askTime    = 10 * time.Second
	returnTime = time.Minute

	budgetMetric, refusedMetric = metrics.Namespace + "_gate_seats", metrics.Namespace + "_gate_refused_total"
	leftOutMetric               = metrics.Namespace + "_chains_left_out_total"
)

// Watch follows a node. It is safe for concurrent use.
type Watch struct {
	node     *Node
	watchers *generator.Generator
	// web keeps its connections, so a load that takes all new ones does not blind the watch.
	web *http.Client

	mu       sync.Mutex
	usages   []usage
	statuses []status
	gates    []gateReading
	txs      []int // of each head that was read, without the L1 attributes
	included map[common.Hash]time.Time
	// timesSetAside is the metrics' count, and lastSetAside is when that was seen to rise.
	timesSetAside float64
	lastSetAside  time.Time
}

type usage struct {
	at              time.Time
	cpu, ownCPU     float64 // seconds
	resident, peaks []int   // bytes, by process; 0 once it has ended
}

type status struct {
	at       time.Time
	setAside bool
}

type gateReading struct {
	at              time.Time
	budget, refused float64
}

// Watch takes the baseline of the processes' growth, and goes on until Stop. A chain that was set aside while the node caught up
// at its start does not count, so it first waits for that to return.
func (n *Node) Watch(ctx context.Context) *Watch {
	w := &Watch{node: n, web: &http.Client{Transport: new(http.Transport), Timeout: askTime}, included: map[common.Hash]time.Time{}}
	_ = devnet.Within(ctx, returnTime, func(ctx context.Context) error { // if it does not, Health says so
		return devnet.WaitFor(ctx, "all chains to be built together", func(ctx context.Context) (bool, error) {
			err := errors.Join(w.readMetrics(ctx, 0), w.readStatus(ctx, 0))
			return err == nil && !w.statuses[len(w.statuses)-1].setAside, err
		})
	})
	_ = w.readUsage(ctx, 0)
	w.watchers = generator.Start(ctx, func(error) {}, // a question without an answer leaves a gap, which Health shows
		generator.Flow{Every: usageEvery, Send: w.readUsage}, generator.Flow{Every: statusEvery, Send: w.readStatus},
		generator.Flow{Every: metricsEvery, Send: w.readMetrics}, generator.Flow{Every: 10 * time.Millisecond, Send: w.readBlock})
	return w
}

// Stop leaves what was seen readable.
func (w *Watch) Stop() {
	w.watchers.Stop()
	w.web.CloseIdleConnections()
}

func (w *Watch) dial(url string) *rpc.Client {
	return must.Get(rpc.DialOptions(context.Background(), url, rpc.WithHTTPClient(w.web)))
}

func cpuOf(pid int) float64 {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	stat, _ := p.Stat()
	return stat.CPUTime()
}

func (w *Watch) readUsage(context.Context, int) error {
	u := usage{at: time.Now(), ownCPU: cpuOf(os.Getpid())}
	for _, p := range w.node.Processes {
		resident, _ := footprint.Resident(p.PID)
		peak, _ := footprint.Peak(p.PID)
		u.cpu += cpuOf(p.PID)
		u.resident = append(u.resident, resident)
		u.peaks = append(u.peaks, peak)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.usages = append(w.usages, u)
	return nil
}

func (w *Watch) readStatus(ctx context.Context, _ int) error {
	got, err := client.NewClient(w.dial(w.node.Public), client.DefaultPoll).Status(ctx)
	if err != nil {
		return err
	}
	s := status{at: time.Now()}
	for _, t := range got.Troubles {
		s.setAside = s.setAside || t.Kind == string(trouble.SlowChain)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.statuses = append(w.statuses, s)
	return nil
}

func (w *Watch) readMetrics(ctx context.Context, _ int) error {
	res, err := w.web.Do(must.Get(http.NewRequestWithContext(ctx, http.MethodGet, w.node.Metrics+"/metrics", nil)))
	if err != nil {
		return err
	}
	defer res.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(res.Body)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	// The status does not name a slow chain while its client has another fault too.
	if times := timesSetAside(families[leftOutMetric]); times > w.timesSetAside {
		w.timesSetAside, w.lastSetAside = times, time.Now()
	}
	for _, budget := range families[budgetMetric].GetMetric() {
		g := gateReading{at: time.Now(), budget: budget.GetGauge().GetValue()}
		for _, m := range families[refusedMetric].GetMetric() {
			g.refused += m.GetCounter().GetValue()
		}
		w.gates = append(w.gates, g)
	}
	return nil
}

func timesSetAside(leftOut *dto.MetricFamily) (sum float64) {
	for _, m := range leftOut.GetMetric() {
		if slices.ContainsFunc(m.GetLabel(), func(l *dto.LabelPair) bool { return l.GetValue() == string(chains.Slow) }) {
			sum += m.GetCounter().GetValue()
		}
	}
	return sum
}

// readBlock learns the transactions of the next head. Only it changes w.txs.
func (w *Watch) readBlock(ctx context.Context, _ int) error {
	heads, err := w.node.Heads.Until(ctx, func(all history.Heads) bool { return len(all) > len(w.txs) })
	if err != nil {
		return err
	}
	head := heads[len(w.txs)]
	var body struct{ Transactions []common.Hash }
	if err := w.dial(w.node.Engines[head.Chain]).CallContext(ctx, &body, "eth_getBlockByHash", head.Hash, false); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.txs = append(w.txs, max(0, len(body.Transactions)-1))
	for _, tx := range body.Transactions {
		w.included[tx] = head.Seen
	}
	return nil
}

// Included says when a transaction's block became the head.
func (w *Watch) Included(tx common.Hash) (time.Time, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at, ok := w.included[tx]
	return at, ok
}

// Rate is the transactions a second in the blocks that became the head between two moments.
func (w *Watch) Rate(from, to time.Time) float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return rate(w.node.Heads.Heads()[:len(w.txs)], w.txs, w.node.BlockTime, from, to)
}

// rate divides each chain's transactions by the time in which they were gathered: from its last block before the window to its
// last one in it. A chain that has stopped is charged for the rest of the window.
func rate(heads history.Heads, txs []int, blockTime time.Duration, from, to time.Time) (sum float64) {
	type span struct {
		from, to time.Time
		txs      int
	}
	spans := map[uint64]span{}
	for i, h := range heads {
		s, known := spans[h.Chain]
		switch {
		case !known || !h.Seen.After(from):
			s = span{from: h.Seen, to: to.Add(-blockTime)}
		case !h.Seen.After(to):
			s.txs += txs[i]
			s.to = slices.MaxFunc([]time.Time{s.to, h.Seen}, time.Time.Compare)
		}
		spans[h.Chain] = s
	}
	for _, s := range spans {
		if s.txs > 0 {
			sum += float64(s.txs) / s.to.Sub(s.from).Seconds()
		}
	}
	return sum
}

// Latest is Health.Latest, since a moment.
func (w *Watch) Latest(from time.Time) time.Duration {
	return latest(w.node.Heads.Heads(), w.node.BlockTime, from, time.Now())
}

func latest(heads history.Heads, blockTime time.Duration, from, now time.Time) (most time.Duration) {
	due := map[uint64]time.Time{}
	for _, h := range heads {
		due[h.Chain] = time.Unix(int64(h.Time), 0).Add(blockTime)
		if h.Seen.After(from) {
			most = max(most, h.Late())
		}
	}
	for _, next := range due {
		most = max(most, now.Sub(next))
	}
	return most
}

// Since returns the node's health from a moment until now.
func (w *Watch) Since(from time.Time) Health {
	h := Health{Latest: w.Latest(from).Seconds()}
	w.mu.Lock()
	defer w.mu.Unlock()
	h.SetAside = w.lastSetAside.After(from)
	answered := from
	for _, s := range w.statuses {
		if s.at.After(from) {
			h.SetAside = h.SetAside || s.setAside
			h.Silence = max(h.Silence, s.at.Sub(answered).Seconds())
			answered = s.at
		}
	}
	h.Silence = max(h.Silence, time.Since(answered).Seconds())
	for i, p := range w.node.Processes {
		h.Growth = append(h.Growth, growth(p.Name, i, w.usages))
	}
	before := max(0, slices.IndexFunc(w.usages, func(u usage) bool { return u.at.After(from) }))
	if first, last := w.usages[before], w.usages[len(w.usages)-1]; last.at.After(first.at) {
		seconds := last.at.Sub(first.at).Seconds()
		h.Cores, h.OwnCores = (last.cpu-first.cpu)/seconds, (last.ownCPU-first.ownCPU)/seconds
	}
	h.Gate = gateSince(w.gates, from)
	return h
}

// growth uses the kernel's peak, which no pause of the watch can miss. But a peak from the process's start does not count.
func growth(name string, process int, usages []usage) Growth {
	first, most := usages[0], 0
	for _, u := range usages {
		most = max(most, u.resident[process])
		if u.peaks[process] > first.peaks[process] {
			most = max(most, u.peaks[process])
		}
	}
	return Growth{Process: name, MB: float64(most-first.resident[process]) / 1e6, Ended: usages[len(usages)-1].resident[process] == 0}
}

func gateSince(readings []gateReading, from time.Time) *Gate {
	least, before, after := math.Inf(1), 0.0, 0.0
	for _, r := range readings {
		if r.at.After(from) {
			least, after = min(least, r.budget), r.refused
		} else {
			before = r.refused
		}
	}
	if math.IsInf(least, 1) {
		return nil
	}
	return &Gate{LeastSeats: least, Refused: after - before}
}
