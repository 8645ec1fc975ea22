package service

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// followParams has the other parts follow the parameters that the sequencer has, from the next slot on.
func (sh *shared) followParams(p protocol.Params) {
	sh.executor.AllowExternal(p.Agreed())
	sh.pool.SetFollowers(p.Followers)
	sh.pool.SetSyncChains(sh.core.Rules().SyncChains)
	sh.pool.SetProtocol(p.Version)
	sh.metrics.SetProtocol(p.Version, p.Subblocks)
	if sh.page != nil {
		sh.page.SetSubblocks(int(p.Subblocks))
	}
	for _, flag := range sh.cfg.Overridden(p.InForce()) {
		sh.log.Warn("Flag is ignored", "why", flag)
	}
	for _, why := range sh.cfg.SyncObstacles(p.Synchronous()) {
		sh.log.Warn("Synchronous calls are hindered", "why", why)
	}
}

// followSoloVersion keeps an operator that is alone at the version of its ledger, unless it asks for another. So
// installing a release never closes the way back.
func (sh *shared) followSoloVersion() error {
	version := protocol.Highest()
	if slot, hash, ok := sh.ledger.Last(); ok {
		for r, err := range sh.ledger.Slots(slot) {
			if err != nil {
				return fmt.Errorf("reading the newest slot of the ledger: %w", err)
			}
			if last := r.Subblocks[len(r.Subblocks)-1]; last.Hash() == hash {
				version = last.Protocol()
			}
		}
	}
	if p := sh.cfg.Params(cmp.Or(sh.cfg.SoloVersion, version)); p.Agreed() {
		if err := sh.core.SetParams(p); err != nil {
			return fmt.Errorf("the parameters %s: %w", p, err)
		}
		sh.followParams(p)
	} else if len(sh.cfg.SyncChains) > 0 {
		sh.log.Warn("Flag is ignored", "why", fmt.Sprintf("--%s has no effect, as the ledger is at protocol version 1: set --%s=%d", flags.SyncChains.Name, flags.SoloVersion.Name, protocol.Highest()))
	}
	return nil
}

// subblockInterval is the time between two subblocks.
func (sh *shared) subblockInterval() time.Duration {
	return time.Duration(sh.rpcConfig.SlotSeconds) * time.Second / time.Duration(sh.core.Rules().Subblocks)
}

// ordering is the one with which this operator leads.
func (sh *shared) ordering() *client.Ordering {
	if o := sh.core.Rules().Ordering; o != nil {
		return &client.Ordering{Order: string(o.Fills), BundleOrder: string(o.Bundles), BundleShare: hexutil.Uint64(o.Share), Agreed: sh.comet != nil}
	}
	o := sh.cfg.Ordering()
	return &client.Ordering{Order: o.Order, BundleOrder: o.BundleOrder, BundleShare: hexutil.Uint64(o.BundleShare)}
}

// protocolStatus is the answer of sharedseq_protocol.
func (sh *shared) protocolStatus() *client.Protocol {
	state := cometbft.Protocol{Params: sh.cfg.Params(sh.core.Rules().Version)}
	if sh.comet != nil {
		state = sh.comet.Protocol()
	}
	if !state.Params.Agreed() {
		state.Params = sh.cfg.Params(protocol.V1)
	}
	return protocolOf(&state, sh.settings)
}

func protocolOf(p *cometbft.Protocol, own protocol.Settings) *client.Protocol {
	out := &client.Protocol{
		Version: hexutil.Uint64(p.Params.Version), Revision: hexutil.Uint64(p.Revision), Parameters: p.Params.Settings().Map(), Settings: own.Map(),
		Operators: []client.OperatorProgram{}, Amendments: []client.Amendment{},
	}
	expected := own.Expected(p.Params.InForce())
	for _, o := range p.Operators {
		program := client.OperatorProgram{Name: o.Name, Address: o.Address, Program: o.Program, Newest: hexutil.Uint64(o.Newest), Differences: []client.Difference{}}
		for _, s := range o.Settings.Differing(expected) {
			want, _ := expected.Get(s.Name)
			program.Differences = append(program.Differences, client.Difference{Setting: s.Name, Value: s.Value, Expected: want})
		}
		out.Operators = append(out.Operators, program)
	}
	for _, a := range p.Amendments {
		c := &a.Change
		out.Amendments = append(out.Amendments, client.Amendment{
			ID: a.ID, Revision: hexutil.Uint64(c.Amendment.Revision), Parameters: c.Amendment.Params.Settings().Map(), Force: c.Amendment.Force,
			Nonce: hexutil.Uint64(c.Nonce), ExpirySlot: hexutil.Uint64(c.Expiry),
			Approvals: a.Approvals, Power: hexutil.Uint64(a.Power), Needed: hexutil.Uint64(a.Needed),
			Unapproved: namesOf(a.Unapproved), Unready: namesOf(a.Unready),
		})
	}
	return out
}

func namesOf(list []operators.Operator) []string {
	names := make([]string, len(list))
	for i, o := range list {
		names[i] = o.Name
	}
	return names
}
