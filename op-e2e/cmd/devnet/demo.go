package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
)

// The two rollups of the demo.
const (
	chainA = 901
	chainB = 902
)

// defaultLoad is how many transfers a second each rollup gets during the demo.
const defaultLoad = 50

// stepTime bounds each step of the demo: many times what it takes on a machine with nothing else to do.
const stepTime = 3 * time.Minute

// report is what the demo writes.
type report struct {
	Bundles  []bundleReport  `json:"bundles"` // the executed ones
	Reverted *revertedReport `json:"reverted,omitempty"`
	// Arbitrage: what the bundle of that name, which is among Bundles, brought.
	Arbitrage *arbitrageReport `json:"arbitrage,omitempty"`
	// Encrypted: when the encrypted arbitrage had its place, and when it could be read.
	Encrypted *rpc.Encrypted `json:"encrypted,omitempty"`
	// Wallet: a synchronous call by an ordinary transaction, which is among Bundles.
	Wallet *walletReport `json:"wallet,omitempty"`
	// FlashLoan: the same by an intent, which is among Bundles, and its losing variant.
	FlashLoan *flashReport `json:"flashLoan,omitempty"`
	// Relay: a message of a plain transaction, which the sequencer executed.
	Relay *relayReport `json:"relay,omitempty"`
	// Refund: gas that the user of one rollup got back from a bundle that profits on the other.
	Refund *refundReport `json:"refund,omitempty"`
	// SameTimestamp: every executed bundle has all its transactions at one timestamp.
	SameTimestamp bool `json:"sameTimestamp"`
	// RevertedBundleIncluded: some chain has something of the bundle that reverts.
	RevertedBundleIncluded bool `json:"revertedBundleIncluded"`
	// Safe: the chains as derived from L1 hold the first bundle's blocks.
	Safe bool `json:"safe"`
	// CrossVerified: op-supernode has verified their messages, with the same hashes, and
	// serves the super root at their timestamp.
	CrossVerified bool             `json:"crossVerified"`
	SuperRoot     common.Hash      `json:"superRoot"`
	Load          *loadReport      `json:"load,omitempty"`
	Timings       map[string]int64 `json:"timingsMs"`
	Failures      []string         `json:"failures"`
}

type bundleReport struct {
	Name         string            `json:"name"`
	Hash         common.Hash       `json:"hash"`
	Slot         uint64            `json:"slot"`
	Transactions []devnet.Executed `json:"transactions"`
}

type revertedReport struct {
	Name   string           `json:"name"`
	Hash   common.Hash      `json:"hash"`
	State  bundlepool.State `json:"state"`
	Item   uint64           `json:"item"` // the one that failed
	Reason string           `json:"reason"`
	// Unchanged: nonces and balances of everybody in it are the same as before.
	Unchanged bool `json:"unchanged"`
}

type arbitrageReport struct {
	Hash     common.Hash `json:"hash"`
	Spent    *big.Int    `json:"spent"` // these three in 10^-18 of the token that prices are in
	Received *big.Int    `json:"received"`
	Profit   *big.Int    `json:"profit"`
	// CommittedMs: from sending the bundle until its sender knew that it is in agreed blocks.
	CommittedMs int64 `json:"sendToCommittedMs"`
}

type relayReport struct {
	Transaction common.Hash `json:"transaction"` // that sent it, on the first rollup
	SentAt      uint64      `json:"sentTimestamp"`
	ExecutedAt  uint64      `json:"executedTimestamp"` // on the second one
}

type refundReport struct {
	Transaction common.Hash `json:"transaction"`
	Bundle      common.Hash `json:"bundle"`
	Gas         uint64      `json:"opGasRefund"`
}

type loadReport struct {
	PerSecond int               `json:"perSecond"`
	Sent      map[uint64]uint64 `json:"sent"` // by chain
	Slots     int               `json:"slots"`
	Missed    int               `json:"slotsWithoutAllChains"`
}

func demo(c *cli.Context) error {
	begin := time.Now()
	cfg, logFile, err := baseConfig(c)
	if err != nil {
		return err
	}
	defer logFile.Close()
	cfg.Chains = []uint64{chainA, chainB}
	cfg.Relays, cfg.Encrypted = relay.All, true
	s := &show{out: c.App.Writer, begin: begin, rep: report{Bundles: []bundleReport{}, Timings: map[string]int64{}, Failures: []string{}}}
	s.rate, s.blockTime = defaultLoad, cfg.L2BlockTime
	if c.IsSet(loadFlag.Name) {
		s.rate = c.Int(loadFlag.Name)
	}
	s.say("starting L1, two rollups, op-node with the shared sequencer, batchers and proposer")
	s.say("log of all services: %s", logFile.Name())
	path := c.String(reportFlag.Name)
	if !c.IsSet(reportFlag.Name) && !inRepository() {
		path = ""
	}
	err = devnet.Run(c.Context, cfg, func(ctx context.Context, d *devnet.Devnet) error {
		s.d = d
		s.took("start", begin)
		err := s.all(ctx)
		// Written before the stop: it is true also if the stop fails.
		return errors.Join(err, s.finish(path))
	})
	if s.d == nil && err != nil {
		s.fail("start", err)
		err = errors.Join(err, s.finish(path))
	}
	if err != nil && path != "" {
		// The log of all services is needed to understand it.
		return fmt.Errorf("%w (report: %s)", err, path)
	}
	return err
}

// show runs the demo.
type show struct {
	out   io.Writer
	begin time.Time
	d     *devnet.Devnet
	rep   report
	rate  int
	// blockTime of the rollups, in seconds
	blockTime uint64
	user      devnet.Account // 0: bridges
	shy       devnet.Account // 1: its bundle reverts
	trader    devnet.Account // 2: buys on one rollup and sells on the other
	maker     devnet.Account // 3: gives both rollups something to trade
	market    *devnet.Market
}

func (s *show) say(format string, args ...any) {
	fmt.Fprintf(s.out, "%6.1fs  %s\n", time.Since(s.begin).Seconds(), fmt.Sprintf(format, args...))
}

func (s *show) took(what string, since time.Time) {
	s.rep.Timings[what] = time.Since(since).Milliseconds()
}

func (s *show) fail(what string, err error) {
	s.rep.Failures = append(s.rep.Failures, what+": "+oneLine(err))
}

// all runs every step it can, also after one has failed.
func (s *show) all(ctx context.Context) error {
	var errs []error
	step := func(what string, f func(context.Context) error) bool {
		start := time.Now()
		err := devnet.Within(ctx, stepTime, f)
		s.took(what, start)
		if err != nil {
			s.say("FAILED %s: %s", what, oneLine(err))
			s.fail(what, err)
			errs = append(errs, fmt.Errorf("%s: %w", what, err))
		}
		return err == nil
	}
	if !step("first slots", s.firstSlots) {
		return errors.Join(errs...)
	}
	watch := s.d.Watch()
	defer watch.Stop()
	var load *devnet.Load
	if s.rate > 0 {
		var err error
		if load, err = s.d.StartLoad(s.rate); err != nil {
			return errors.Join(append(errs, err)...)
		}
		defer load.Stop()
		s.say("loading both rollups with %d transfers a second each", s.rate)
	}
	if !step("lagoon", s.lagoon) {
		return errors.Join(errs...)
	}
	bridged := step("eth bundle", s.ethBundle)
	step("token bundle", s.tokenBundle)
	step("reverting bundle", s.revertingBundle)
	if step("arbitrage", s.arbitrage) {
		step("encrypted arbitrage", s.encrypted)
		step("flash loan", s.flashLoan)
	}
	step("gas refund", s.refund)
	step("privacy", s.privacy)
	step("relay", s.relay)
	if bridged {
		step("safe on L1", s.safe)
		step("cross-verified", s.crossVerified)
	}
	if s.rep.FlashLoan != nil {
		step("flash loan cross-verified", s.flashLoanSafe)
	}
	step("load", func(context.Context) error { return s.loaded(load, watch) })
	if bridged {
		step("certificate", s.certificate)
	}
	return errors.Join(errs...)
}

func (s *show) firstSlots(ctx context.Context) error {
	for i, a := range []*devnet.Account{&s.user, &s.shy, &s.trader, &s.maker} {
		*a = devnet.MustUser(uint64(i))
	}
	if err := s.d.AwaitOnTime(ctx); err != nil {
		return err
	}
	s.say("both rollups make blocks, a slot every %d s", s.blockTime)
	return nil
}

// lagoon waits until the rollups have the upgrade, if they began without it. Messages can be executed a block after the
// one that brings its contracts.
func (s *show) lagoon(ctx context.Context) error {
	for _, chain := range []uint64{chainA, chainB} {
		cfg := s.d.Genesis().Rollup[chain]
		if cfg.IsLagoon(cfg.Genesis.L2Time) {
			return nil
		}
		number, err := cfg.TargetBlockNumber(*cfg.LagoonTime)
		if err != nil {
			return err
		}
		if chain == chainA {
			s.say("waiting for Lagoon, %v after the genesis", time.Duration(*cfg.LagoonTime-cfg.Genesis.L2Time)*time.Second)
		}
		txs, err := s.d.AwaitUpgrade(ctx, chain, number)
		if err != nil {
			return err
		}
		s.say("%d has Lagoon from block %d on, which has the upgrade's %d transactions", chain, number, len(txs)-1)
	}
	return nil
}

// ethBundle: the user sends ETH from A to a new account on B, which spends it there.
func (s *show) ethBundle(ctx context.Context) error {
	fresh := devnet.MustFresh()
	s.say("bundle 1: send 1 ETH on %d, relay it to a new account on %d, spend half of it there", chainA, chainB)
	st, err := s.d.NewBundle().
		Tx(s.user, devnet.SendETH(chainA, 0, fresh.Address, chainB, ether(1))).
		Relay(chainB).
		Tx(fresh, devnet.Transfer(chainB, 0, s.user.Address, new(big.Int).Div(ether(1), big.NewInt(2)))).
		Run(ctx)
	if err != nil {
		return err
	}
	if err := s.executed(ctx, "bridge ETH and spend it", st, 3); err != nil {
		return err
	}
	left, err := s.d.Balance(ctx, chainB, fresh.Address)
	if err != nil {
		return err
	}
	if left.Sign() == 0 || left.Cmp(ether(1)) >= 0 {
		return fmt.Errorf("the new account has %s wei on %d: expected what is left of 1 ETH after spending half", left, chainB)
	}
	return nil
}

// tokenBundle: the same with an ERC-7802 token that the user makes on A first.
func (s *show) tokenBundle(ctx context.Context) error {
	friend := devnet.MustFresh()
	token, amount := s.d.Genesis().TestTokenV2, big.NewInt(1000)
	half := new(big.Int).Div(amount, big.NewInt(2))
	before, err := s.d.BalanceOf(ctx, chainB, token, s.user.Address)
	if err != nil {
		return err
	}
	s.say("bundle 2: make 1000 ERC-7802 tokens on %d, send them, relay them to %d, pass half on there", chainA, chainB)
	st, err := s.d.NewBundle().
		Tx(s.user, devnet.MintToken(chainA, 0, token, s.user.Address, amount)).
		Tx(s.user, devnet.SendTokenV2(chainA, 0, token, s.user.Address, chainB, amount)).
		Relay(chainB).
		Tx(s.user, devnet.TransferToken(chainB, 0, token, friend.Address, half)).
		Run(ctx)
	if err != nil {
		return err
	}
	if err := s.executed(ctx, "bridge a token and spend it", st, 4); err != nil {
		return err
	}
	after, err := s.d.BalanceOf(ctx, chainB, token, s.user.Address)
	if err != nil {
		return err
	}
	got, err := s.d.BalanceOf(ctx, chainB, token, friend.Address)
	if err != nil {
		return err
	}
	if kept := new(big.Int).Sub(after, before); kept.Cmp(half) != 0 || got.Cmp(half) != 0 {
		return fmt.Errorf("on %d the sender has %s tokens more and the receiver %s: expected %s each", chainB, kept, got, half)
	}
	return nil
}

// relay: a plain transaction on A sends ETH to a new account on B. Nobody relays it but the
// sequencer, whose policy is to.
func (s *show) relay(ctx context.Context) error {
	fresh := devnet.MustFresh()
	s.say("a plain transaction sends 1 ETH from %d to a new account on %d; the sequencer relays it", chainA, chainB)
	r, err := s.d.SendMessage(ctx, s.user, devnet.SendETH(chainA, 0, fresh.Address, chainB, ether(1)), fresh.Address, chainB)
	if err != nil {
		return err
	}
	s.rep.Relay = &relayReport{Transaction: r.Transaction, SentAt: r.Sent, ExecutedAt: r.Executed}
	if r.Executed != r.Sent {
		return fmt.Errorf("the message of %s was sent in slot %d and executed in slot %d: expected the same", r.Transaction, r.Sent, r.Executed)
	}
	s.say("sent and executed in slot %s", clockOf(r.Sent))
	return nil
}

// executed checks a bundle against the chains, and notes it.
func (s *show) executed(ctx context.Context, name string, st *rpc.BundleStatus, want int) error {
	if err := devnet.CheckExecuted(st); err != nil {
		return err
	}
	txs, err := s.d.Receipts(ctx, st)
	if err != nil {
		return err
	}
	b := bundleReport{Name: name, Hash: st.BundleHash, Transactions: txs}
	if st.Slot != nil {
		b.Slot = uint64(*st.Slot)
	}
	first := len(s.rep.Bundles) == 0
	s.rep.Bundles = append(s.rep.Bundles, b)
	same, both := true, map[uint64]bool{}
	for _, tx := range txs {
		same = same && tx.Timestamp == txs[0].Timestamp
		both[tx.Chain] = true
	}
	s.rep.SameTimestamp = same && (first || s.rep.SameTimestamp)
	switch {
	case len(txs) != want:
		return fmt.Errorf("bundle %s has %d transactions on the chains: expected %d", st.BundleHash, len(txs), want)
	case !both[chainA] || !both[chainB]:
		return fmt.Errorf("bundle %s is on one chain only", st.BundleHash)
	case !same:
		return fmt.Errorf("bundle %s has blocks of different timestamps", st.BundleHash)
	}
	for i, tx := range txs {
		if tx.Status != 1 {
			return fmt.Errorf("transaction %d of bundle %s reverted on chain %d", i, st.BundleHash, tx.Chain)
		}
	}
	s.say("executed on both rollups in slot %s", clockOf(txs[0].Timestamp))
	return nil
}

// accountState is what a bundle could change of an account on a chain.
type accountState struct {
	nonce   uint64
	balance string
	tokens  string
}

func (s *show) accountStates(ctx context.Context, accounts ...common.Address) (map[string]accountState, error) {
	out := map[string]accountState{}
	for _, chain := range []uint64{chainA, chainB} {
		for _, a := range accounts {
			nonce, err := s.d.Nonce(ctx, chain, a)
			if err != nil {
				return nil, err
			}
			balance, err := s.d.Balance(ctx, chain, a)
			if err != nil {
				return nil, err
			}
			tokens, err := s.d.BalanceOf(ctx, chain, s.d.Genesis().TestTokenV2, a)
			if err != nil {
				return nil, err
			}
			out[fmt.Sprintf("%s on %d", a, chain)] = accountState{nonce, balance.String(), tokens.String()}
		}
	}
	return out, nil
}

// revertingBundle: two good transactions and a relay, and a last one that reverts.
func (s *show) revertingBundle(ctx context.Context) error {
	fresh := devnet.MustFresh()
	before, err := s.accountStates(ctx, s.shy.Address, fresh.Address)
	if err != nil {
		return err
	}
	s.say("bundle 3: as bundle 1, but its last transaction reverts (it sends ETH to nobody)")
	b := s.d.NewBundle().
		Tx(s.shy, devnet.SendETH(chainA, 0, fresh.Address, chainB, ether(2))).
		Relay(chainB).
		Tx(fresh, devnet.Transfer(chainB, 0, s.shy.Address, ether(1))).
		Tx(s.shy, devnet.SendETH(chainB, 0, common.Address{}, chainA, ether(1)))
	_, hashes, err := b.Sign(ctx)
	if err != nil {
		return err
	}
	st, err := b.Run(ctx)
	if err != nil {
		return err
	}
	// Anything of it that is somewhere on its way gets two slots to show up.
	if err := s.d.AwaitSlots(ctx, 2); err != nil {
		return err
	}
	after, err := s.accountStates(ctx, s.shy.Address, fresh.Address)
	if err != nil {
		return err
	}
	r := &revertedReport{Name: "last transaction reverts", Hash: st.BundleHash, State: st.State, Unchanged: true}
	s.rep.Reverted = r
	if st.Failure != nil {
		r.Reason = st.Failure.Reason
		if st.Failure.Item != nil {
			r.Item = uint64(*st.Failure.Item)
		}
	}
	var wrong []string
	for who, was := range before {
		if after[who] != was {
			r.Unchanged = false
			wrong = append(wrong, fmt.Sprintf("%s was %+v and is %+v", who, was, after[who]))
		}
	}
	for i, hash := range hashes {
		if hash == (common.Hash{}) {
			continue // the relay step; its effect is the new account's balance
		}
		client := s.d.Client([]uint64{chainA, chainB, chainB, chainB}[i])
		if _, err := client.TransactionReceipt(ctx, hash); err == nil {
			wrong = append(wrong, fmt.Sprintf("transaction %d is in a block", i))
		} else if !errors.Is(err, ethereum.NotFound) {
			return err
		}
	}
	s.rep.RevertedBundleIncluded = len(wrong) > 0
	switch {
	case len(wrong) > 0:
		return fmt.Errorf("the bundle left traces: %s", strings.Join(wrong, "; "))
	case st.State != bundlepool.Failed:
		return fmt.Errorf("the bundle is %s: expected failed", st.State)
	case r.Item != 3 || r.Reason == "":
		return fmt.Errorf("transaction %d is blamed with reason %q: expected 3 with the revert reason", r.Item, r.Reason)
	}
	s.say("no rollup has any of it; the sender was told: %s", r.Reason)
	return nil
}

// askEvery is how often the state of the arbitrage is asked for, whose time is measured.
const askEvery = 10 * time.Millisecond

// arbitrage: a token is twice as dear on B. The trader buys on A, sells on B what has
// arrived there, and has the proceeds back on A, in one slot.
func (s *show) arbitrage(ctx context.Context) error {
	market, err := s.d.OpenMarketV2(ctx, s.maker, map[uint64]devnet.Liquidity{
		chainA: {Base: ether(1000), Quote: ether(1000)},
		chainB: {Base: ether(1000), Quote: ether(2000)},
	})
	if err != nil {
		return err
	}
	s.market = market
	if _, err := s.d.NewBundle().Tx(s.maker, devnet.MintToken(chainA, 0, market.Quote, s.trader.Address, ether(100))).Execute(ctx); err != nil {
		return fmt.Errorf("the trader's tokens: %w", err)
	}
	head, err := s.d.Head(ctx, chainA)
	if err != nil {
		return err
	}
	trade := devnet.Arbitrage{
		Trader: s.trader, Buy: chainA, Sell: chainB, Spend: ether(100), MinBought: ether(90), MinReceived: ether(150),
		Deadline: head.Time + uint64(stepTime.Seconds()),
	}
	s.say("bundle 4: buy for 100 tokens on %d, sell on %d where the price is twice that, bring the proceeds back", chainA, chainB)
	args, _, err := market.Bundle(trade).Sign(ctx)
	if err != nil {
		return err
	}
	client := rpc.NewClient(must.Get(gethrpc.DialHTTP(s.d.SharedSequencerURL())), askEvery)
	begin := time.Now()
	sent, err := client.SendBundle(ctx, args)
	if err != nil {
		return err
	}
	if _, err := client.WaitBundle(ctx, sent.BundleHash); err != nil {
		return err
	}
	committed := time.Since(begin)
	st, err := s.d.AwaitBundle(ctx, sent.BundleHash)
	if err != nil {
		return err
	}
	// Four transactions of the trader's and two relays.
	if err := s.executed(ctx, "arbitrage there and back", st, 6); err != nil {
		return err
	}
	received, err := s.d.BalanceOf(ctx, chainA, market.Quote, s.trader.Address)
	if err != nil {
		return err
	}
	r := &arbitrageReport{
		Hash: sent.BundleHash, Spent: trade.Spend, Received: received,
		Profit: new(big.Int).Sub(received, trade.Spend), CommittedMs: committed.Milliseconds(),
	}
	s.rep.Arbitrage = r
	if received.Cmp(trade.MinReceived) < 0 {
		return fmt.Errorf("the trader has %s of 10^-18 tokens on %d: expected %s or more", received, chainA, trade.MinReceived)
	}
	s.say("100 tokens became %s; from sending it to committed confirmation: %d ms", tokens(received), r.CommittedMs)
	return nil
}

// refund: the user signs a transaction on A. The trader's bundle follows it with one on B, and pays for the user's
// gas.
func (s *show) refund(ctx context.Context) error {
	friend := devnet.MustFresh()
	s.say("bundle 5: follow a user's transaction on %d with one on %d, and give its sender the gas back", chainA, chainB)
	f, err := s.d.Follow(ctx, s.user, devnet.Transfer(chainA, 0, friend.Address, ether(1)),
		s.trader, devnet.Tx{Chain: chainB, To: friend.Address, Tip: new(big.Int).Div(ether(1), big.NewInt(1e8))}, 1e14)
	if err != nil {
		return err
	}
	if f.Receipt.OpGasRefund == nil {
		return fmt.Errorf("the receipt of %s has no opGasRefund", f.Receipt.TxHash)
	}
	s.rep.Refund = &refundReport{f.Receipt.TxHash, f.Bundle.BundleHash, *f.Receipt.OpGasRefund}
	if err := s.executed(ctx, "follow and give gas back", f.Bundle, 2); err != nil {
		return err
	}
	s.say("the user's receipt on %d has opGasRefund %d, and %d gas is left to pay", chainA, *f.Receipt.OpGasRefund, f.Receipt.GasUsed)
	return nil
}

// privacy: a bundle waits for some slots. A stranger who listens to all bundles hears of it when it is executed.
func (s *show) privacy(ctx context.Context) error {
	conn, err := gethrpc.DialContext(ctx, "ws"+strings.TrimPrefix(s.d.SharedSequencerURL(), "http"))
	if err != nil {
		return err
	}
	defer conn.Close()
	heard := make(chan rpc.BundleStatus, 256)
	stranger, err := conn.Subscribe(ctx, rpc.Namespace, heard, "bundles")
	if err != nil {
		return err
	}
	defer stranger.Unsubscribe()
	args, _, err := s.d.NewBundle().Tx(s.user, devnet.Transfer(chainA, 0, s.trader.Address, big.NewInt(1))).Sign(ctx)
	if err != nil {
		return err
	}
	client := rpc.NewClient(conn, askEvery)
	status, err := client.Status(ctx)
	if err != nil {
		return err
	}
	first := status.Slot + hexutil.Uint64(3*s.blockTime)
	args.FirstSlot = &first
	sent, err := client.SendBundle(ctx, args)
	if err != nil {
		return err
	}
	s.say("bundle 6 waits for slot %s, while a stranger listens to all bundles", clockOf(uint64(first)))
	for {
		select {
		case st := <-heard:
			if st.BundleHash != sent.BundleHash {
				continue
			}
			if st.State != bundlepool.Executed {
				return fmt.Errorf("a stranger was told of bundle %s when it was %s", st.BundleHash, st.State)
			}
			s.say("the stranger hears of it now that it is executed")
			_, err := s.d.AwaitBundle(ctx, sent.BundleHash) // an unpatched client knows the next nonce when it has the block
			return err
		case err := <-stranger.Err():
			return fmt.Errorf("the stranger's subscription has ended: %w", err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// safe waits until derivation from L1 has passed the first bundle's blocks.
func (s *show) safe(ctx context.Context) error {
	ts := s.rep.Bundles[0].Transactions[0].Timestamp
	s.say("waiting until the batchers have brought slot %s to L1", clockOf(ts))
	if err := s.awaitSafe(ctx, ts, false); err != nil {
		return err
	}
	s.rep.Safe = true
	s.say("its blocks are derived from L1, with the same hashes")
	return nil
}

// awaitSafe waits until both rollups are derived from L1 up to a timestamp, or else verified by op-supernode.
// The executed bundles must still be in their blocks then.
func (s *show) awaitSafe(ctx context.Context, ts uint64, verified bool) error {
	what := "derived from L1"
	if verified {
		what = "verified by op-supernode"
	}
	for _, id := range []uint64{chainA, chainB} {
		if err := devnet.WaitFor(ctx, fmt.Sprintf("chain %d to be %s", id, what), func(ctx context.Context) (bool, error) {
			local, cross, err := s.d.Safety(ctx, id, ts)
			return verified && cross || !verified && local, err
		}); err != nil {
			return err
		}
	}
	return s.sameBlocks(ctx)
}

// crossVerified waits until op-supernode has verified the messages of the first bundle.
func (s *show) crossVerified(ctx context.Context) error {
	ts := s.rep.Bundles[0].Transactions[0].Timestamp
	if err := s.awaitSafe(ctx, ts, true); err != nil {
		return err
	}
	if err := devnet.WaitFor(ctx, "the super root", func(ctx context.Context) (bool, error) {
		r, err := s.d.SuperNode().SuperRootAtTimestamp(ctx, ts)
		if err != nil || r.Data == nil {
			return false, err
		}
		s.rep.SuperRoot = common.Hash(r.Data.SuperRoot)
		return true, nil
	}); err != nil {
		return err
	}
	s.rep.CrossVerified = true
	s.say("op-supernode has verified its messages; super root %s", s.rep.SuperRoot)
	return nil
}

// sameBlocks checks that the executed bundles are still in the same canonical blocks.
func (s *show) sameBlocks(ctx context.Context) error {
	for _, b := range s.rep.Bundles {
		for _, tx := range b.Transactions {
			hash, err := s.d.BlockHash(ctx, tx.Chain, tx.BlockNumber)
			if err != nil {
				return err
			}
			if hash != tx.BlockHash {
				return fmt.Errorf("block %d of chain %d was %s and is now %s", tx.BlockNumber, tx.Chain, tx.BlockHash, hash)
			}
		}
	}
	return nil
}

// loaded checks that the load was executed, and that both chains took part in every slot.
func (s *show) loaded(load *devnet.Load, watch *devnet.Watch) error {
	if load == nil {
		return nil
	}
	load.Stop()
	r := &loadReport{PerSecond: s.rate, Sent: map[uint64]uint64{chainA: load.Sent(chainA), chainB: load.Sent(chainB)}}
	s.rep.Load = r
	watch.Stop()
	var last uint64
	var gaps []string
	txs := map[uint64]uint{}
	for len(watch.Slots()) > 0 {
		slot := <-watch.Slots()
		r.Slots++
		for id, b := range slot.Blocks {
			txs[id] += b.Txs
		}
		// The first slot that was seen may have been under way.
		if last != 0 && (len(slot.Blocks) != 2 || slot.Slot != last+s.blockTime) {
			r.Missed++
			gaps = append(gaps, fmt.Sprintf("%d after %d with %d blocks", slot.Slot, last, len(slot.Blocks)))
		}
		last = slot.Slot
	}
	for id, sent := range r.Sent {
		if sent == 0 || txs[id] == 0 {
			return fmt.Errorf("chain %d took %d transfers and executed %d transactions", id, sent, txs[id])
		}
	}
	if r.Missed > 0 {
		return fmt.Errorf("%d of %d slots are not whole: %s", r.Missed, r.Slots, strings.Join(gaps, ", "))
	}
	s.say("meanwhile: %d slots, every one with a block of both rollups; %d and %d transfers", r.Slots, r.Sent[chainA], r.Sent[chainB])
	return nil
}

// finish prints the table and writes the report, if it has a path.
func (s *show) finish(path string) error {
	s.took("total", s.begin)
	s.table()
	if path == "" {
		return nil
	}
	if err := writeReport(path, &s.rep); err != nil {
		return err
	}
	s.say("report: %s", path)
	return nil
}

func (s *show) table() {
	fmt.Fprintln(s.out)
	w := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "bundle\tchain\tblock\tslot (UTC)\ttransaction\tresult")
	for _, b := range s.rep.Bundles {
		name := b.Name
		for _, tx := range b.Transactions {
			result := "executed"
			if tx.Status != 1 {
				result = "REVERTED"
			}
			fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\t%s\n", name, tx.Chain, tx.BlockNumber, clockOf(tx.Timestamp), short(tx.TxHash), result)
			name = ""
		}
	}
	if r := s.rep.Reverted; r != nil {
		trace := "no rollup has any of it"
		if s.rep.RevertedBundleIncluded {
			trace = "LEFT TRACES"
		}
		fmt.Fprintf(w, "%s\t-\t-\t-\t-\t%s: %s\n", r.Name, trace, r.Reason)
	}
	w.Flush()
	fmt.Fprintln(s.out)
	if r := s.rep.Arbitrage; r != nil {
		fmt.Fprintf(s.out, "arbitrage: spent %s, received %s, profit %s; %d ms from send to committed confirmation\n",
			tokens(r.Spent), tokens(r.Received), tokens(r.Profit), r.CommittedMs)
	}
	if r := s.rep.Wallet; r != nil {
		fmt.Fprintf(s.out, "ordinary transaction: %s on %d traded on %d, profit %s\n", short(r.Transaction), chainA, chainB, tokens(r.Profit))
	}
	if r := s.rep.FlashLoan; r != nil {
		fmt.Fprintf(s.out, "flash loan: borrowed %s, profit %s; verified by op-supernode: %s\n", tokens(r.Loan), tokens(r.Profit), yes(r.CrossVerified))
	}
	if r := s.rep.Relay; r != nil {
		fmt.Fprintf(s.out, "plain message: sent in slot %s, executed in slot %s\n", clockOf(r.SentAt), clockOf(r.ExecutedAt))
	}
	fmt.Fprintf(s.out, "one slot for all of a bundle: %s   derived from L1: %s   verified by op-supernode: %s\n\n",
		yes(s.rep.SameTimestamp), yes(s.rep.Safe), yes(s.rep.CrossVerified))
}

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "NO"
}

func ether(n uint64) *big.Int { return eth.Ether(n).ToBig() }

// tokens shows an amount of 10^-18 with two decimals, rounded down.
func tokens(amount *big.Int) string {
	cents := new(big.Int).Div(amount, big.NewInt(1e16))
	whole, rest := new(big.Int).DivMod(cents, big.NewInt(100), new(big.Int))
	return fmt.Sprintf("%d.%02d", whole, rest)
}

func clockOf(slot uint64) string { return time.Unix(int64(slot), 0).UTC().Format("15:04:05") }

func short(h common.Hash) string { return h.Hex()[:10] + "…" }
