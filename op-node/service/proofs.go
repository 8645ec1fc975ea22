package service

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/log"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-supernode/supernode"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/verifiers"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/readiness"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/safeheads"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/redact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
)

const (
	importEvery   = time.Second
	proofsTimeout = time.Minute
	// proofsPolls is the time between two checks, in polls of L1: 25 of its blocks with the settings of init.
	proofsPolls = 100
	// portalPolls is the time between two looks at portals that have yet to share their contracts: one block of L1.
	portalPolls = 4
	// clientsPolls is the time between two trials of the named clients: an hour. An old proof can cost them much.
	clientsPolls = 1200
)

// proofsWatch imports the safe heads that op-node read-safe-heads leaves, and checks whether a challenger can rely on
// the node. Its answers wait for neither.
type proofsWatch struct {
	log      log.Logger
	cfg      *config.Config
	latest   readiness.Latest
	last     atomic.Pointer[readiness.Report] // of the last check, whole or not
	served   atomic.Pointer[readiness.Report] // has the factories for which the clients are tried
	clients  atomic.Pointer[readiness.Report] // of the last trial of the named clients
	read     chan struct{}                    // the factories are others than in the last trial
	imported chan struct{}
	running  sync.WaitGroup
}

func newProofsWatch(cfg *config.Config, l log.Logger) *proofsWatch {
	w := &proofsWatch{log: l, cfg: cfg, read: make(chan struct{}, 1), imported: make(chan struct{}, 1)}
	w.last.Store(new(readiness.Report))
	w.served.Store(new(readiness.Report))
	w.clients.Store(new(readiness.Report))
	return w
}

// start works until ctx ends. Only the shared sequencer has a status to report findings in.
func (w *proofsWatch) start(ctx context.Context, node runningNode, layout *verifiers.Layout, l1 *l1Access) {
	for _, id := range w.cfg.Host.Chains {
		w.running.Go(func() { w.importHistory(ctx, node.hosts.of(id), id) })
	}
	if w.cfg.SharedSequencer.Enabled {
		checker := w.cfg.ProofsChecker(l1.rpc.Client(), layout, node)
		w.running.Go(func() { w.check(ctx, checker, l1.poll) })
		w.running.Go(func() { w.tryClients(ctx, checker, l1.poll) })
	}
}

func (w *proofsWatch) wait() error {
	w.running.Wait()
	return nil
}

func (w *proofsWatch) importHistory(ctx context.Context, host *supernode.Supernode, id uint64) {
	chain, hosted := host.History(eth.ChainIDFromUInt64(id))
	dir := safeheads.ChainDir(w.cfg.Host.DataDir, id)
	for hosted && ctx.Err() == nil {
		pause := importEvery
		merged, err := dir.Import(ctx, chain, host.L1())
		if err != nil && ctx.Err() == nil {
			w.log.Warn("Safe heads are not imported yet", "chain", id, "err", err)
			pause *= 10
		}
		if merged {
			w.log.Info("Safe heads are imported", "chain", id)
			wake(w.imported)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

func (w *proofsWatch) check(ctx context.Context, checker *readiness.Checker, poll time.Duration) {
	every := proofsPolls * poll
	var retry time.Duration
	for ctx.Err() == nil {
		if w.checkOnce(ctx, checker) {
			retry = 0
		} else {
			retry = min(every, retry+time.Second/2)
		}
		w.rest(ctx, checker, time.After(cmp.Or(retry, every)), poll)
	}
}

func wake(loop chan<- struct{}) {
	select {
	case loop <- struct{}{}:
	default: // its next turn is due already
	}
}

// rest returns once the next check is due. That is early if safe heads were imported, or chains have shared their contracts.
func (w *proofsWatch) rest(ctx context.Context, checker *readiness.Checker, due <-chan time.Time, poll time.Duration) {
	last := w.last.Load()
	var look <-chan time.Time
	if readiness.Has(last.Findings, readiness.Contracts) {
		look = time.Tick(portalPolls * poll)
	}
	for {
		select {
		case <-ctx.Done():
		case <-w.imported:
		case <-due:
		case <-look:
			asking, cancel := context.WithTimeout(ctx, proofsTimeout)
			moved, err := checker.Moved(asking, last)
			cancel()
			if err != nil || !moved {
				continue
			}
		}
		return
	}
}

// tryClients has a loop of its own, so that a slow client on another machine delays no other finding.
func (w *proofsWatch) tryClients(ctx context.Context, checker *readiness.Checker, poll time.Duration) {
	pause := poll
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.read:
			pause = poll
		case <-time.After(pause):
		}
		report := checker.CheckClients(ctx, w.served.Load().Factories, nil, proofsTimeout)
		w.logNew(w.clients.Swap(report).Findings, report.Findings)
		switch {
		case len(report.Findings) > 0: // a refusal costs the client nothing
			pause = min(2*pause, proofsPolls*poll)
		case len(report.Unchecked) > 0:
			pause = min(2*pause, clientsPolls*poll)
		default:
			pause = clientsPolls * poll
		}
	}
}

// tried says whether the last trial of the clients was for the factories that the chains have now.
func (w *proofsWatch) tried() bool {
	return slices.EqualFunc(w.clients.Load().Factories, w.served.Load().Factories, func(a, b *games.Factory) bool {
		return a.Address == b.Address && a.Type == b.Type && a.Anchored() == b.Anchored() && slices.Equal(a.Chains, b.Chains)
	})
}

// checkOnce logs what is new, and says whether everybody has answered.
func (w *proofsWatch) checkOnce(ctx context.Context, checker *readiness.Checker) (whole bool) {
	ctx, cancel := context.WithTimeout(ctx, proofsTimeout)
	defer cancel()
	before, _ := w.latest.Findings()
	report := checker.Check(ctx)
	w.last.Store(report)
	if !readiness.Has(report.Findings, readiness.Unknown) || len(report.Factories) >= len(w.served.Load().Factories) { // a failure of L1 must not end a client's finding
		w.served.Store(report)
	}
	if !w.tried() {
		wake(w.read)
	}
	whole = w.latest.Note(report.Findings, time.Now())
	after, _ := w.latest.Findings()
	w.logNew(before, after)
	return whole
}

func (w *proofsWatch) logNew(before, after []readiness.Finding) {
	for _, f := range after {
		said := func(old readiness.Finding) bool { return old.Kind == f.Kind && slices.Equal(old.Chains, f.Chains) }
		if !slices.ContainsFunc(before, said) {
			w.log.Warn("Fault proofs are at risk", "reason", redact.URLs(f.Text))
		}
	}
}

// unchecked names what the findings do not cover.
func (w *proofsWatch) unchecked() []string {
	lines := slices.Concat(w.last.Load().Unchecked, w.clients.Load().Unchecked)
	if !w.tried() {
		lines = append(lines, "the clients for withdrawals and kona-host, which the node is still trying: ask again")
	}
	if w.latest.Outdated() {
		lines = append(lines, "fault proofs as they are now, since L1 or a client has not answered the last check: ask again in a minute")
	}
	for i, line := range lines {
		lines[i] = redact.URLs(line)
	}
	return lines
}

func (w *proofsWatch) status() *client.FaultProofs {
	findings, checked := w.latest.Findings()
	out := &client.FaultProofs{Strict: true, Challenger: !w.cfg.FaultProofs.NoChallenger, Checked: checked, Findings: []client.ProofFinding{}}
	for _, f := range slices.Concat(findings, w.clients.Load().Findings) {
		public := client.ProofFinding{Kind: string(f.Kind), Text: redact.URLs(f.Text)}
		for _, id := range f.Chains {
			public.Chains = append(public.Chains, hexutil.Uint64(id))
		}
		out.Findings = append(out.Findings, public)
	}
	return out
}

// public returns what strangers get in the place of status and unchecked. Any finding about the node itself would tell them
// when a false root could win, and so would a verdict that depends on one.
func (w *proofsWatch) public() (_ *client.FaultProofs, unchecked []string) {
	out := w.status()
	out.Partial = true
	out.Findings = slices.DeleteFunc(out.Findings, func(f client.ProofFinding) bool { return f.Kind != string(readiness.Contracts) })
	return out, []string{"whether fault proofs can rely on this node, which it tells only its operator: run status with its --node-rpc"}
}

// runningNode asks the rollup RPC what a challenger would, but past its port, which may need TLS.
type runningNode struct {
	hosts  hosts
	rollup http.Handler
}

func (n runningNode) Gaps(_ context.Context, id uint64) (safedb.Gaps, error) {
	chain, hosted := n.hosts.of(id).History(eth.ChainIDFromUInt64(id))
	if !hosted {
		return nil, errors.New("it has no virtual node")
	}
	db, err := chain.SafeDB()
	if err != nil {
		return nil, err
	}
	extent, err := db.Extent()
	if err == nil && !extent.Resumed {
		err = errors.New("its derivation has not begun. With l2.follow.source it never does, and the node needs --" + flags.NoChallenger.Name)
	}
	return extent.Gaps, err
}

func (n runningNode) Root(ctx context.Context, f *games.Factory, route string) (common.Hash, error) {
	node, err := gethrpc.DialOptions(ctx, "http://localhost"+route, gethrpc.WithHTTPClient(&http.Client{Transport: n}))
	if err != nil {
		return common.Hash{}, err
	}
	defer node.Close()
	return f.RootAt(ctx, node.CallContext)
}

func (n runningNode) RoundTrip(request *http.Request) (*http.Response, error) {
	answer := httptest.NewRecorder()
	n.rollup.ServeHTTP(answer, request)
	return answer.Result(), nil
}
