package service

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/statuspage"
)

// pageTurns is how many of the next turns the status page shows.
const pageTurns = 8

// makePage makes the status page, which then receives the reports of the sequencer.
func (sh *shared) makePage(slotSeconds uint64, engines map[sequence.ChainID]engine.Engine) {
	cfg := statuspage.DefaultConfig()
	cfg.SlotSeconds, cfg.Subblocks, cfg.Log = slotSeconds, sh.cfg.Subblocks, sh.log
	sh.page = statuspage.New(cfg, pageSource{sh, engines})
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
type pageSource struct {
	sh      *shared
	engines map[sequence.ChainID]engine.Engine
}

var (
	_ statuspage.Finder       = pageSource{}
	_ statuspage.IntentFinder = pageSource{}
)

// Transaction asks all chains at once, so that one that hangs hides only its own transactions.
func (s pageSource) Transaction(ctx context.Context, hash common.Hash) (*statuspage.Place, error) {
	type answer struct {
		at  *statuspage.Place
		err error
	}
	answers := make(chan answer, len(s.engines))
	for _, e := range s.engines {
		go func() {
			at, err := placeOf(ctx, e, hash)
			answers <- answer{at, err}
		}()
	}
	var errs []error
	for range s.engines {
		a := <-answers
		if a.at != nil {
			return a.at, nil
		}
		errs = append(errs, a.err)
	}
	return nil, errors.Join(errs...)
}

// placeOf returns the block of a chain that has a transaction, nil if none has.
func placeOf(ctx context.Context, e engine.Engine, hash common.Hash) (*statuspage.Place, error) {
	found, err := e.Find(ctx, []common.Hash{hash})
	if err != nil || found[0].Block == 0 {
		return nil, err
	}
	block, err := e.Block(ctx, found[0].Block)
	if err != nil && !errors.Is(err, engine.ErrNotFound) { // an agreed block is not found until it is sealed
		return nil, err
	}
	return &statuspage.Place{Chain: e.Chain(), Block: found[0].Block, Slot: sequence.Slot(block.Time)}, nil
}

func (s pageSource) Intent(bundle common.Hash) *intent.Intent {
	e, ok := s.sh.pool.Get(bundle)
	if !ok {
		return nil
	}
	return e.Bundle.Intent()
}

func (s pageSource) Input(ctx context.Context, item bundlepool.ItemResult) ([]byte, error) {
	e, ok := s.engines[item.Chain]
	if !ok {
		return nil, fmt.Errorf("chain %s has no engine here", item.Chain)
	}
	block, err := e.Block(ctx, item.BlockNumber)
	if err != nil {
		return nil, err
	}
	payload, err := e.Payload(ctx, block.Hash)
	if err != nil {
		return nil, err
	}
	for _, raw := range payload.ExecutionPayload.Transactions {
		if crypto.Keccak256Hash(raw) != item.TxHash {
			continue
		}
		var tx types.Transaction
		if err := tx.UnmarshalBinary(raw); err != nil {
			return nil, err
		}
		return tx.Data(), nil
	}
	return nil, fmt.Errorf("block %d of chain %s does not have transaction %s", item.BlockNumber, item.Chain, item.TxHash)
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
