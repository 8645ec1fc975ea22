package service

import (
	"context"
	"strings"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/abis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/statuspage"
)

// pageTurns is how many of the next turns the status page shows.
const pageTurns = 8

// newPage makes the status page, nil if there is to be none.
func newPage(status *statusSource) *statuspage.Page {
	if status.cfg.Status.ListenAddr == "" {
		return nil
	}
	cfg := statuspage.DefaultConfig()
	cfg.SlotSeconds, cfg.Subblocks, cfg.Log = shortestBlockTime(status.all), status.cfg.Subblocks, status.log
	return statuspage.New(cfg, pageSource{status})
}

// pageSource has the data of the status page.
type pageSource struct{ *statusSource }

var _ statuspage.Tracer = pageSource{}

func (s pageSource) Execution(ctx context.Context, hash common.Hash) (*client.Execution, error) {
	e, err := s.callTrees.Execution(ctx, hash)
	if err != nil {
		return nil, err
	}
	known, err := abis.Read(s.abis...)
	if err != nil { // as during a build
		s.log.Warn("The status page lacks ABIs", "err", err)
	}
	known.Decode(e)
	return e, nil
}

func (s pageSource) Bundle(hash common.Hash) (bundlepool.Status, error) {
	return s.bundles.pool.Status(hash)
}

func (s pageSource) encryption() statuspage.Encryption {
	k, _, err := s.bundles.lane.Key()
	if err != nil {
		return statuspage.Encryption{Off: strings.TrimPrefix(err.Error(), lane.ErrOff.Error()+": ")}
	}
	out := statuspage.Encryption{Epoch: k.Epoch, Threshold: int(k.Threshold)}
	for _, h := range k.Holders {
		out.Parts = append(out.Parts, len(h.Parts))
	}
	return out
}

func (s pageSource) Status() statuspage.Status {
	out := statuspage.Status{Chains: s.core.Status(), Pending: s.bundles.pool.Stats().Pending, Troubles: s.troubles.Now(), Encryption: s.encryption()}
	out.Ordering = s.rules.ordering()
	out.DependencySets = s.sets
	out.Problems = s.pageProblems()
	r := s.agreement.comet
	if r == nil {
		return out
	}
	st := r.Status()
	a := &statuspage.Agreement{Self: s.agreement.operator, Height: st.Height, Syncing: st.Syncing, Lost: st.Quorum.Lost, Next: r.Schedule(pageTurns)}
	missing := map[common.Address]cometbft.Missing{}
	for _, m := range st.Quorum.Missing {
		missing[m.Operator] = m
	}
	for _, o := range st.Operators {
		m, silent := missing[o.Address]
		a.Operators = append(a.Operators, statuspage.Operator{
			Name: o.Name, Address: o.Address, Power: o.Power, Missed: o.Missed, Shortened: o.Shortened, Online: o.Connected, Silent: silent, Since: m.Since,
		})
	}
	out.Agreement = a
	out.Funds = s.agreement.funds.Funds(r.Operators().Params().Registry)
	return out
}
