package service

import (
	"context"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/statuspage"
)

// pageTurns is how many of the next turns the status page shows.
const pageTurns = 8

// makePage makes the status page, which then receives the reports of the sequencer.
func (sh *shared) makePage(slotSeconds uint64) {
	cfg := statuspage.DefaultConfig()
	cfg.SlotSeconds, cfg.Subblocks, cfg.Log = slotSeconds, sh.cfg.Subblocks, sh.log
	sh.page = statuspage.New(cfg, pageSource{sh})
}

// servePage opens the status page, if there is to be one.
func (sh *shared) servePage() error {
	if sh.page == nil {
		return nil
	}
	l, err := sh.servers.ports.Listen(sh.cfg.Status.ListenAddr, sh.cfg.Status.ListenPort)
	if err != nil {
		return err
	}
	url := sh.page.Serve(l)
	sh.page.Start()
	sh.pageURL = url
	sh.log.Info("Started status page", "url", url)
	return nil
}

// pageStopTime is how long the stop waits for the page: the sequencer is stopped after it.
const pageStopTime = time.Second

func (sh *shared) stopPage(ctx context.Context) error {
	if sh.page == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pageStopTime)
	defer cancel()
	return sh.page.Stop(ctx)
}

// pageSource has the data of the status page.
type pageSource struct{ sh *shared }

var _ statuspage.Tracer = pageSource{}

func (s pageSource) Execution(ctx context.Context, hash common.Hash) (*client.Execution, error) {
	return s.sh.callTrees.Execution(ctx, hash)
}

func (s pageSource) Bundle(hash common.Hash) (bundlepool.Status, error) {
	return s.sh.pool.Status(hash)
}

func (s pageSource) encryption() statuspage.Encryption {
	k, _, err := s.sh.lane.Key()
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
	out := statuspage.Status{Chains: s.sh.core.Status(), Pending: s.sh.pool.Stats().Pending, Troubles: s.sh.troubles.Now(), Encryption: s.encryption()}
	out.Ordering = s.sh.ordering()
	r := s.sh.comet
	if r == nil {
		return out
	}
	st := r.Status()
	a := &statuspage.Agreement{Self: s.sh.operator, Height: st.Height, Syncing: st.Syncing, Lost: st.Quorum.Lost, Next: r.Schedule(pageTurns)}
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
	out.Funds = s.sh.funds.Funds(r.Operators().Params().Registry)
	return out
}
