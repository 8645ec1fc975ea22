// Package latency measures what users wait for: the time from sending a bundle, an intent or a plain
// transaction to one of four operators until that operator says that it is agreed on.
//
// The operators run in one process, on one L1, with five subblocks a slot of 1 s, under plain
// load. What is sent comes at times that have nothing to do with those of slots.
package latency

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/log"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"golang.org/x/sync/errgroup"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/report"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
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
	Transactions Spread `json:"transactions"` // from eth_sendRawTransaction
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
	// Calls are transactions that write on another chain, from eth_sendRawTransaction at the gateway. CallRatio is their median over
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

// How long things may take. All are many times what they take when nothing is wrong.
const (
	startTime = 5 * time.Minute
	oneTime   = 30 * time.Second // for one thing that was sent
)

// Run measures.
func Run(ctx context.Context, cfg Config) (*Report, error) {
	return (&measurement{cfg: cfg}).report(ctx)
}

func (m *measurement) report(ctx context.Context) (_ *Report, err error) {
	cfg := m.cfg
	start, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	fmt.Fprintln(cfg.Out, "starting", cfg.Devnet.Operators, "operators")
	d, err := devnet.Start(start, cfg.Devnet)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, d.Stop(context.WithoutCancel(ctx))) }()
	if err := d.AwaitOnTime(start); err != nil {
		return nil, err
	}
	load, err := d.StartLoad(cfg.Rate)
	if err != nil {
		return nil, err
	}
	defer load.Stop()
	m.d = d
	defer m.close()
	for _, o := range d.Operators() {
		at, err := m.connect(ctx, o)
		if err != nil {
			return nil, err
		}
		m.at = append(m.at, at)
		if cfg.Devnet.Encrypted {
			if _, err := devnet.AwaitKey(start, at.shared); err != nil {
				return nil, err
			}
		}
	}
	if err := m.prepareIntents(start); err != nil {
		return nil, fmt.Errorf("preparing intents: %w", err)
	}
	if cfg.WarmUp > 0 {
		if err := m.run(ctx, cfg.WarmUp, m.inTurn, true); err != nil {
			return nil, err
		}
		m.bundles, m.intents, m.calls, m.encrypted, m.transactions = nil, nil, nil, nil, nil
	}
	fmt.Fprintln(cfg.Out, "measuring for", cfg.Duration)
	if err := m.run(ctx, cfg.Duration, m.inTurn, true); err != nil {
		return nil, err
	}
	rep := &Report{
		Operators: cfg.Devnet.Operators, Chains: len(d.Chains()), Subblocks: cfg.Devnet.Subblocks, SlotSeconds: cfg.Devnet.L2BlockTime, Load: cfg.Rate,
		Seconds: int(cfg.Duration.Seconds()), Bundles: spread(m.bundles), Transactions: spread(m.transactions), Failed: m.failed,
		Encrypted: spread(m.encrypted), Intents: spread(m.intents), FailedIntents: m.failedIntents, CPUs: runtime.NumCPU(), Go: runtime.Version(),
	}
	head, err := d.Head(ctx, d.Chains()[0])
	if err != nil {
		return nil, err
	}
	rep.Late = max(0, int(time.Now().Unix()-int64(head.Time)))
	first := m.at[0]
	first.mu.Lock()
	rep.Apart, rep.Behind = spread(first.apart), spread(first.behind)
	first.mu.Unlock()
	if rep.Bundles.Samples == 0 || rep.Transactions.Samples == 0 {
		return nil, fmt.Errorf("nothing was measured: %d bundles, %d transactions", rep.Bundles.Samples, rep.Transactions.Samples)
	}
	rep.Calls = spread(m.calls)
	rep.CallRatio = rep.Calls.P50 / rep.Transactions.P50
	rep.IntentRatio = rep.Intents.P50 / rep.Bundles.P50
	if cfg.Devnet.Encrypted {
		return rep, m.envelopes(ctx, rep)
	}
	return rep, nil
}

// envelopes measures what they cost their senders, and plain transactions.
func (m *measurement) envelopes(ctx context.Context, rep *Report) error {
	rep.EncryptedExtra = (rep.Encrypted.P50 - rep.Bundles.P50) * float64(rep.Subblocks) / float64(1000*rep.SlotSeconds)
	half := m.cfg.Duration / 2
	m.transactions = nil
	if err := m.run(ctx, half, nil, false); err != nil {
		return err
	}
	rep.Alone = spread(m.transactions)
	m.transactions, m.encrypted = nil, nil
	if err := m.run(ctx, half, func() sending { return m.sendingBundles(true) }, false); err != nil {
		return err
	}
	rep.Beside, rep.Stream, rep.Failed = spread(m.transactions), float64(len(m.encrypted))/half.Seconds(), m.failed
	rep.BesideRatio = rep.Beside.P50 / rep.Alone.P50
	return nil
}

func spread(values []time.Duration) Spread { return Spread{len(values), report.SpreadOf(values)} }

type measurement struct {
	cfg       Config
	noIntents bool
	d         *devnet.Devnet
	at        []*place
	model     *intent.Intent // nil: no intents are sent

	mu                                               sync.Mutex
	bundles, intents, calls, encrypted, transactions []time.Duration
	failed, failedIntents                            int
}

// place is an operator as its users see it.
type place struct {
	ws      *gethrpc.Client
	shared  *rpc.Client
	eth     map[uint64]*ethclient.Client
	gateway *ethclient.Client // of the first chain
	sub     *gethrpc.ClientSubscription
	done    chan struct{}

	mu            sync.Mutex
	seen          map[common.Hash]chan time.Time // what is waited for
	last          time.Time                      // subblock
	apart, behind []time.Duration
	notices       []notice // the newest
}

// connect subscribes to an operator's subblocks.
func (m *measurement) connect(ctx context.Context, o *devnet.Operator) (*place, error) {
	p := &place{eth: map[uint64]*ethclient.Client{}, done: make(chan struct{}), seen: map[common.Hash]chan time.Time{}}
	var err error
	if p.shared, err = o.Sequencer(ctx); err != nil {
		return nil, err
	}
	for _, id := range m.d.Chains() {
		if p.eth[id], err = o.Eth(id); err != nil {
			return nil, err
		}
	}
	if p.gateway, err = ethclient.DialContext(ctx, o.GatewayURL(m.d.Chains()[0])); err != nil {
		return nil, err
	}
	if p.ws, err = gethrpc.DialContext(ctx, strings.Replace(o.SharedSequencerURL(), "http", "ws", 1)); err != nil {
		return nil, err
	}
	notes := make(chan json.RawMessage, 4096)
	if p.sub, err = p.ws.Subscribe(ctx, rpc.Namespace, notes, "subblocks"); err != nil {
		p.ws.Close()
		return nil, err
	}
	go p.listen(notes)
	return p, nil
}

func (p *place) listen(notes chan json.RawMessage) {
	defer close(p.done)
	for {
		select {
		case raw := <-notes:
			now := time.Now()
			var n struct {
				Slot   hexutil.Uint64
				Last   bool
				Chains []struct{ Transactions []common.Hash }
			}
			if json.Unmarshal(raw, &n) != nil {
				continue
			}
			p.mu.Lock()
			if !p.last.IsZero() {
				p.apart = append(p.apart, now.Sub(p.last))
			}
			if p.last = now; n.Last {
				p.behind = append(p.behind, now.Sub(time.Unix(int64(n.Slot), 0)))
			}
			told := notice{at: now}
			for _, c := range n.Chains {
				told.txs = append(told.txs, c.Transactions...)
				for _, tx := range c.Transactions {
					if waiting := p.seen[tx]; waiting != nil {
						waiting <- now
						delete(p.seen, tx)
					}
				}
			}
			p.notices = append(p.notices[max(0, len(p.notices)-maxNotices):], told)
			p.mu.Unlock()
		case <-p.sub.Err(): //nolint:errcheck // whoever waits then runs out of time
			return
		}
	}
}

// expect returns a channel that receives the time at which a transaction is agreed on.
func (p *place) expect(tx common.Hash) chan time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := make(chan time.Time, 1)
	p.seen[tx] = c
	return c
}

func (m *measurement) close() {
	for _, p := range m.at {
		p.sub.Unsubscribe()
		<-p.done
		p.ws.Close()
	}
}

// sender is the account of one of them.
func sender(i int) (devnet.Account, error) {
	if i >= genesis.Users-1 { // the last user sends the load; upstream's genesis funds ten more
		i++
	}
	return devnet.User(uint64(i))
}

// run has all senders send for a time. Half of them send transactions. The others send what bundles gives, unless that is nil,
// and with no pauses unless they are paced.
func (m *measurement) run(outer context.Context, d time.Duration, bundles func() sending, paced bool) error {
	ends := time.Now().Add(d)
	group, ctx := errgroup.WithContext(outer)
	for i := range 2 * m.cfg.Senders {
		user, err := sender(i)
		if err != nil {
			return err
		}
		rng := rand.New(rand.NewPCG(m.cfg.Seed, uint64(i)))
		once, pause := m.transaction, time.Second
		if i%2 == 0 {
			if bundles == nil {
				continue
			}
			if once = bundles(); !paced {
				pause = time.Millisecond
			}
		}
		// An operator may tell of what another one does not know yet: nonces are counted here.
		nonces := map[uint64]uint64{}
		for _, chain := range m.d.Chains() {
			if nonces[chain], err = m.d.Nonce(ctx, chain, user.Address); err != nil {
				return err
			}
		}
		group.Go(func() error {
			for n := i; time.Now().Before(ends); n++ {
				// Anywhere in a slot, so that nothing is measured in step with it.
				if err := clock.SystemClock.SleepCtx(ctx, time.Duration(rng.Int64N(int64(pause)))); err != nil {
					return err
				}
				if err := once(ctx, m.at[n/2%len(m.at)], user, nonces); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return m.d.AwaitSlots(outer, 2) // then all nonces are in blocks
}

// sending sends one thing, and waits for it.
type sending func(ctx context.Context, at *place, user devnet.Account, nonces map[uint64]uint64) error

func (m *measurement) sendingBundles(encrypted bool) sending {
	return func(ctx context.Context, at *place, user devnet.Account, nonces map[uint64]uint64) error {
		return m.bundle(ctx, at, user, nonces, encrypted)
	}
}

// inTurn sends all kinds of bundles one after the other, so that they meet the same load.
func (m *measurement) inTurn() sending {
	kinds := []sending{m.sendingBundles(false)}
	if m.model != nil {
		kinds = append(kinds, func(ctx context.Context, at *place, user devnet.Account, _ map[uint64]uint64) error {
			return m.intent(ctx, at, user)
		}, m.call)
	}
	if m.cfg.Devnet.Encrypted {
		kinds = append(kinds, m.sendingBundles(true))
	}
	turn := -1
	return func(ctx context.Context, at *place, user devnet.Account, nonces map[uint64]uint64) error {
		turn++
		return kinds[turn%len(kinds)](ctx, at, user, nonces)
	}
}

// await is how long it took from a moment on; false if it did not come.
func await(ctx context.Context, from time.Time, seen chan time.Time) (time.Duration, bool, error) {
	timer := time.NewTimer(oneTime)
	defer timer.Stop()
	select {
	case at := <-seen:
		return at.Sub(from), true, nil
	case <-timer.C:
		return 0, false, nil
	case <-ctx.Done():
		return 0, false, ctx.Err()
	}
}

// transaction sends a transfer to one chain, in turn.
func (m *measurement) transaction(ctx context.Context, at *place, user devnet.Account, nonces map[uint64]uint64) error {
	chains := m.d.Chains()
	chain := chains[int(user.Address[19])%len(chains)]
	nonces[chain]++
	return m.send(ctx, at, at.eth[chain], user, devnet.Transfer(chain, nonces[chain]-1, common.Address{1}, common.Big1), &m.transactions)
}

// call sends a transaction to the first chain that writes on the second.
func (m *measurement) call(ctx context.Context, at *place, user devnet.Account, nonces map[uint64]uint64) error {
	home, there := m.d.Chains()[0], m.d.Chains()[1]
	nonces[home]++
	mint := devnet.MintToken(there, nonces[home]-1, m.d.Genesis().TestToken, common.Address{1}, common.Big1)
	return m.send(ctx, at, at.gateway, user, devnet.There(home, mint), &m.calls)
}

// send adds to some times how long a transaction takes.
func (m *measurement) send(ctx context.Context, at *place, to *ethclient.Client, user devnet.Account, unsigned devnet.Tx, times *[]time.Duration) error {
	tx, err := user.Sign(unsigned)
	if err != nil {
		return err
	}
	seen, from := at.expect(tx.Hash()), time.Now()
	if err := to.SendTransaction(ctx, tx); err != nil {
		return err
	}
	took, ok, err := await(ctx, from, seen)
	if err != nil {
		return err
	}
	if !ok {
		return fmt.Errorf("transaction %s of chain %d was not agreed on in %v", tx.Hash(), unsigned.Chain, oneTime)
	}
	if receipt, err := to.TransactionReceipt(ctx, tx.Hash()); err == nil && receipt.Status == 0 {
		return fmt.Errorf("transaction %s of chain %d has reverted", tx.Hash(), unsigned.Chain)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	*times = append(*times, took)
	return nil
}

// bundle sends a transfer on each chain, as one.
func (m *measurement) bundle(ctx context.Context, at *place, user devnet.Account, nonces map[uint64]uint64, encrypted bool) (err error) {
	var args rpc.BundleArgs
	var last common.Hash
	for _, chain := range m.d.Chains() {
		tx, err := user.Sign(devnet.Transfer(chain, nonces[chain], common.Address{1}, common.Big1))
		if err != nil {
			return err
		}
		raw, err := tx.MarshalBinary()
		if err != nil {
			return err
		}
		args.Items, last = append(args.Items, rpc.Transaction(sequence.ChainID(chain), raw)), tx.Hash()
	}
	seen, from := at.expect(last), time.Now()
	var sent *rpc.SendResult
	times := &m.bundles
	if encrypted {
		times = &m.encrypted
		sent, err = devnet.SendEncrypted(ctx, at.shared, args, user)
	} else {
		sent, err = at.shared.SendBundle(ctx, args)
	}
	if err != nil {
		return err
	}
	took, ok, err := await(ctx, from, seen)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !ok {
		m.failed++
		st, err := at.shared.BundleStatus(ctx, sent.BundleHash)
		m.cfg.Log.Warn("Bundle was not executed", "bundle", sent.BundleHash, "status", st, "err", err)
		return nil
	}
	*times = append(*times, took)
	for chain := range nonces {
		nonces[chain]++
	}
	return nil
}
