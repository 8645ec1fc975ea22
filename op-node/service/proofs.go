package service

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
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
)

// proofsWatch imports the safe heads that op-node read-safe-heads leaves, and checks whether a challenger can rely on
// the node. Its answers wait for neither.
type proofsWatch struct {
	log      log.Logger
	cfg      *config.Config
	latest   readiness.Latest
	imported chan struct{}
	running  sync.WaitGroup
}

func newProofsWatch(cfg *config.Config, l log.Logger) *proofsWatch {
	return &proofsWatch{log: l, cfg: cfg, imported: make(chan struct{}, 1)}
}

// start works until ctx ends. Only the shared sequencer has a status to report findings in.
func (w *proofsWatch) start(ctx context.Context, node runningNode, layout *verifiers.Layout, l1 *l1Access) {
	for _, id := range w.cfg.Host.Chains {
		w.running.Go(func() { w.importHistory(ctx, node.hosts.of(id), id) })
	}
	if w.cfg.SharedSequencer.Enabled {
		w.running.Go(func() { w.check(ctx, w.cfg.ProofsChecker(l1.rpc.Client(), layout, node), l1.poll) })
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
			select {
			case w.imported <- struct{}{}:
			default: // a check is due already
			}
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
		select {
		case <-ctx.Done():
		case <-w.imported:
		case <-time.After(cmp.Or(retry, every)):
		}
	}
}

// checkOnce logs what is new, and says whether everybody has answered.
func (w *proofsWatch) checkOnce(ctx context.Context, checker *readiness.Checker) (whole bool) {
	ctx, cancel := context.WithTimeout(ctx, proofsTimeout)
	defer cancel()
	before, _ := w.latest.Findings()
	whole = w.latest.Note(checker.Check(ctx).Findings, time.Now())
	after, _ := w.latest.Findings()
	for _, f := range after {
		said := func(old readiness.Finding) bool { return old.Kind == f.Kind && slices.Equal(old.Chains, f.Chains) }
		if !slices.ContainsFunc(before, said) {
			w.log.Warn("Fault proofs are at risk", "reason", redact.URLs(f.Text))
		}
	}
	return whole
}

func (w *proofsWatch) status() *client.FaultProofs {
	findings, checked := w.latest.Findings()
	out := &client.FaultProofs{Strict: w.cfg.FaultProofs.Strict, Challenger: !w.cfg.FaultProofs.NoChallenger, Checked: checked, Findings: []client.ProofFinding{}}
	for _, f := range findings {
		public := client.ProofFinding{Kind: string(f.Kind), Text: redact.URLs(f.Text)}
		for _, id := range f.Chains {
			public.Chains = append(public.Chains, hexutil.Uint64(id))
		}
		out.Findings = append(out.Findings, public)
	}
	return out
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
