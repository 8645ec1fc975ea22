// Package latency measures what users wait for: the time from sending a bundle, an intent or a plain
// transaction to one of four operators until that operator says that it is agreed on.
//
// The operators run in one process, on one L1, with five subblocks a slot of 1 s, under plain
// load. What is sent comes at times that have nothing to do with those of slots.
package latency

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/recorder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
)

// Config says what is measured. Start with DefaultConfig.
type Config struct {
	Devnet   devnet.Config
	Duration time.Duration
	WarmUp   time.Duration // of the same load before it, in which only failures count
	Rate     int           // transfers a second to each chain, beside what is measured
	Senders  int           // of each kind: each has one thing under way
	Seed     uint64
	Out      io.Writer
	Log      log.Logger
}

// DefaultConfig is four operators, two rollups, five subblocks.
func DefaultConfig(out io.Writer, l log.Logger) Config {
	dc := devnet.DefaultConfig(l)
	dc.Operators, dc.Subblocks, dc.NoProposer = 4, 5, true
	return Config{Devnet: dc, Duration: time.Minute, Rate: 10, Senders: 4, Seed: 1, Out: out, Log: l}
}

// Spread of times in milliseconds, by nearest rank.
type Spread struct {
	Samples int `json:"samples"`
	report.Spread
}

// Report is what came out, in milliseconds.
type Report struct {
	Operators    int    `json:"operators"`
	Chains       int    `json:"chains"`
	Subblocks    int    `json:"subblocksPerSlot"`
	SlotSeconds  uint64 `json:"slotSeconds"`
	Load         int    `json:"loadPerChain"` // transfers a second
	Seconds      int    `json:"seconds"`
	Bundles      Spread `json:"bundles"`      // from sharedseq_sendBundle
	Transactions Spread `json:"transactions"` // from eth_sendRawTransactionSync
	Encrypted    Spread `json:"encrypted"`    // from asking for the key; no samples without Config.Devnet.Encrypted
	// EncryptedExtra is by how many subblock intervals their median is above that of Bundles.
	EncryptedExtra float64 `json:"encryptedExtra"`
	// Alone and Beside are of transactions, in two further runs of half the time: with no bundles, and while Stream envelopes a
	// second are executed. BesideRatio is the second median over the first.
	Alone       Spread  `json:"transactionsAlone"`
	Beside      Spread  `json:"transactionsBesideEnvelopes"`
	Stream      float64 `json:"envelopesPerSecond"`
	BesideRatio float64 `json:"besideRatio"`
	// Intents, from sharedseq_sendIntent, each write on two chains. IntentRatio is their median over that of Bundles.
	Intents       Spread  `json:"intents"`
	IntentRatio   float64 `json:"intentRatio"`
	FailedIntents int     `json:"failedIntents"`
	// Calls are transactions that write on another chain, from eth_sendRawTransactionSync at the gateway. CallRatio is their median over
	// that of Transactions.
	Calls     Spread  `json:"calls"`
	CallRatio float64 `json:"callRatio"`
	// Apart is the time between two subblocks, and Behind when a slot's last one is agreed on,
	// after its timestamp, both as the first operator's subscribers see it.
	Apart  Spread `json:"subblocksApart"`
	Behind Spread `json:"slotsBehind"`
	Failed int    `json:"failed"` // bundles that were not executed
	Late   int    `json:"late"`   // slots after the measurement, behind the clock
	CPUs   int    `json:"cpus"`
	Go     string `json:"go"`
}

// Print writes the report for people.
func (r *Report) Print(w io.Writer) error {
	_, err := fmt.Fprintf(w, "%d operators, %d chains, %d subblocks in %d s, %d transfers a second on each chain, %d s\n"+
		"bundles       %4d   p50 %6.1f ms   p99 %6.1f ms   max %6.1f ms   %d not executed\n"+
		"intents       %4d   p50 %6.1f ms   p99 %6.1f ms   max %6.1f ms   %d not executed; p50 is %.2f times that of bundles\n"+
		"remote calls  %4d   p50 %6.1f ms   p99 %6.1f ms   max %6.1f ms   p50 is %.2f times that of transactions\n"+
		"encrypted     %4d   p50 %6.1f ms   p99 %6.1f ms   max %6.1f ms\n"+
		"transactions  %4d   p50 %6.1f ms   p99 %6.1f ms   max %6.1f ms\n"+
		"subblocks     %4d   p50 %6.1f ms   p99 %6.1f ms   max %6.1f ms   apart\n"+
		"slots         %4d   p50 %6.1f ms   p99 %6.1f ms   max %6.1f ms   from their timestamp to their last subblock\n",
		r.Operators, r.Chains, r.Subblocks, r.SlotSeconds, r.Load, r.Seconds,
		r.Bundles.Samples, r.Bundles.P50, r.Bundles.P99, r.Bundles.Max, r.Failed,
		r.Intents.Samples, r.Intents.P50, r.Intents.P99, r.Intents.Max, r.FailedIntents, r.IntentRatio,
		r.Calls.Samples, r.Calls.P50, r.Calls.P99, r.Calls.Max, r.CallRatio,
		r.Encrypted.Samples, r.Encrypted.P50, r.Encrypted.P99, r.Encrypted.Max,
		r.Transactions.Samples, r.Transactions.P50, r.Transactions.P99, r.Transactions.Max,
		r.Apart.Samples, r.Apart.P50, r.Apart.P99, r.Apart.Max, r.Behind.Samples, r.Behind.P50, r.Behind.P99, r.Behind.Max)
	if err != nil || r.Encrypted.Samples == 0 {
		return err
	}
	_, err = fmt.Fprintf(w, "an encrypted bundle takes %.2f subblock intervals longer than a plain one\n"+
		"beside %.1f envelopes a second a transaction takes %.1f ms, %.2f times as long as alone\n",
		r.EncryptedExtra, r.Stream, r.Beside.P50, r.BesideRatio)
	return err
}

// startTime is many times what a start takes.
const startTime = 5 * time.Minute

// Run measures.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	return (&measurement{cfg: cfg}).report(ctx)
}

func (m *measurement) report(ctx context.Context) (rep *Report, err error) {
	fmt.Fprintln(m.cfg.Out, "starting", m.cfg.Devnet.Operators, "operators")
	err = devnet.Run(ctx, m.cfg.Devnet, func(ctx context.Context, d *devnet.Devnet) error {
		rep, err = m.on(ctx, d)
		return err
	})
	return rep, err
}

func (m *measurement) on(ctx context.Context, d *devnet.Devnet) (*Report, error) {
	cfg := m.cfg
	start, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	if err := d.AwaitOnTime(start); err != nil {
		return nil, err
	}
	load, err := d.StartLoad(cfg.Rate)
	if err != nil {
		return nil, err
	}
	defer load.Stop()
	m.d = d
	m.seen = recorder.Start(ctx, recorder.Config{Nodes: recorder.Nodes(d), Subblocks: true, Steady: true})
	defer m.seen.Stop()
	kinds, err := m.prepare(start)
	if err != nil {
		return nil, err
	}
	if cfg.WarmUp > 0 {
		if _, err := m.run(ctx, cfg.WarmUp, kinds, pause); err != nil {
			return nil, err
		}
	}
	fmt.Fprintln(cfg.Out, "measuring for", cfg.Duration)
	took, err := m.run(ctx, cfg.Duration, kinds, pause)
	if err != nil {
		return nil, err
	}
	m.bundles = took[history.Transfers]
	rep := &Report{
		Operators: cfg.Devnet.Operators, Chains: len(d.Chains()), Subblocks: cfg.Devnet.Subblocks, SlotSeconds: cfg.Devnet.L2BlockTime, Load: cfg.Rate,
		Seconds: int(cfg.Duration.Seconds()), Bundles: spread(m.bundles), Transactions: spread(took[history.Transaction]),
		Encrypted: spread(took[history.Encrypted]), Intents: spread(took[history.Intent]), Calls: spread(took[history.Remote]),
		CPUs: runtime.NumCPU(), Go: runtime.Version(),
	}
	rep.Late = max(0, int(time.Now().Unix()-int64(m.seen.Heads().Latest(0, d.Chains()[0]).Time)))
	rep.Apart, rep.Behind = pacing(m.seen.Subblocks())
	if rep.Bundles.Samples == 0 || rep.Transactions.Samples == 0 {
		return nil, fmt.Errorf("nothing was measured: %d bundles, %d transactions", rep.Bundles.Samples, rep.Transactions.Samples)
	}
	rep.CallRatio = rep.Calls.P50 / rep.Transactions.P50
	rep.IntentRatio = rep.Intents.P50 / rep.Bundles.P50
	if cfg.Devnet.Encrypted {
		err = m.envelopes(ctx, rep)
	}
	rep.Failed, rep.FailedIntents = m.failed, m.failedIntents
	return rep, err
}

// pacing is the time between the first operator's subblocks, and from each slot's timestamp to its last one.
func pacing(all []history.Subblock) (Spread, Spread) {
	var apart, behind []time.Duration
	var last time.Time
	for _, s := range all {
		if s.Node != 0 {
			continue
		}
		if !last.IsZero() {
			apart = append(apart, s.Seen.Sub(last))
		}
		if last = s.Seen; s.Last {
			behind = append(behind, s.Seen.Sub(time.Unix(int64(s.Slot), 0)))
		}
	}
	return spread(apart), spread(behind)
}

// envelopes measures what they cost their senders, and plain transactions.
func (m *measurement) envelopes(ctx context.Context, rep *Report) error {
	rep.EncryptedExtra = (rep.Encrypted.P50 - rep.Bundles.P50) * float64(rep.Subblocks) / float64(1000*rep.SlotSeconds)
	half := m.cfg.Duration / 2
	alone, err := m.run(ctx, half, nil, 0)
	if err != nil {
		return err
	}
	beside, err := m.run(ctx, half, []history.Kind{history.Encrypted}, 0)
	if err != nil {
		return err
	}
	rep.Alone, rep.Beside = spread(alone[history.Transaction]), spread(beside[history.Transaction])
	rep.Stream, rep.BesideRatio = float64(len(beside[history.Encrypted]))/half.Seconds(), rep.Beside.P50/rep.Alone.P50
	return nil
}

func spread(values []time.Duration) Spread { return Spread{len(values), report.SpreadOf(values)} }
