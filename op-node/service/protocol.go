package service

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/statuspage"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

// rulesCore is the part of sequencer.Sequencer that takes the protocol's parameters, and says which are in force.
type rulesCore interface {
	SetParams(protocol.Params) error
	Rules() slots.Rules
	Prices(sequence.ChainID) (fees.Prices, bool)
}

// rulesPool is the part of bundlepool.Pool that follows them.
type rulesPool interface {
	SetFollowers(allowed bool)
	SetSyncChains([]sequence.ChainID)
	SetProtocol(version uint64)
}

// rules hands the protocol's parameters to the parts that go by them.
type rules struct {
	*env
	settings protocol.Settings // that this operator announces
	core     rulesCore
	executor *executor.Executor
	pool     rulesPool
	releases *releaseWatch
	page     *statuspage.Page // nil: there is none
}

// followParams has the other parts follow the parameters that the sequencer has, from the next slot on.
func (r *rules) followParams(p protocol.Params) {
	r.executor.AllowExternal(p.Agreed())
	r.pool.SetFollowers(p.Followers)
	r.pool.SetSyncChains(r.core.Rules().SyncChains)
	r.pool.SetProtocol(p.Version)
	r.metrics.SetProtocol(p.Version, p.Subblocks)
	if r.page != nil {
		r.page.SetSubblocks(int(p.Subblocks))
	}
	for _, flag := range r.cfg.Overridden(p.InForce()) {
		r.log.Warn("Flag is ignored", "why", flag)
	}
	for _, why := range r.cfg.SyncObstacles(p.Synchronous()) {
		r.log.Warn("Synchronous calls are hindered", "why", why)
	}
}

// followSoloVersion keeps an operator that is alone at the version of its ledger, unless it asks for another. So
// installing a release never closes the way back.
func (r *rules) followSoloVersion(led *ledger.Ledger) error {
	version := protocol.Highest()
	if slot, hash, ok := led.Last(); ok {
		for record, err := range led.Slots(slot) {
			if err != nil {
				return fmt.Errorf("reading the newest slot of the ledger: %w", err)
			}
			if last := record.Subblocks[len(record.Subblocks)-1]; last.Hash() == hash {
				version = last.Protocol()
			}
		}
	}
	if p := r.cfg.Params(cmp.Or(r.cfg.SoloVersion, version)); p.Agreed() {
		if err := r.core.SetParams(p); err != nil {
			return fmt.Errorf("the parameters %s: %w", p, err)
		}
		r.followParams(p)
	} else if len(r.cfg.SyncChains) > 0 {
		r.log.Warn("Flag is ignored", "why", fmt.Sprintf("--%s has no effect, as the ledger is at protocol version 1: set --%s=%d", flags.SyncChains.Name, flags.SoloVersion.Name, protocol.Highest()))
	}
	return nil
}

// subblockInterval is the time between two subblocks.
func (r *rules) subblockInterval() time.Duration {
	return time.Duration(shortestBlockTime(r.all)) * time.Second / time.Duration(r.core.Rules().Subblocks)
}

// ordering is the one with which this operator leads.
func (r *rules) ordering() *client.Ordering {
	if o := r.core.Rules().Ordering; o != nil {
		return &client.Ordering{Order: string(o.Fills), BundleOrder: string(o.Bundles), BundleShare: hexutil.Uint64(o.Share), Agreed: r.cfg.Rotation != config.Solo}
	}
	o := r.cfg.Ordering()
	return &client.Ordering{Order: o.Order, BundleOrder: o.BundleOrder, BundleShare: hexutil.Uint64(o.BundleShare)}
}

// auction is nil unless this operator auctions bundles.
func (r *rules) auction() *rpc.Auction {
	if r.ordering().BundleOrder != string(builder.Auction) {
		return nil
	}
	return &rpc.Auction{Version: r.core.Rules().Version, Prices: r.core.Prices}
}

// protocolStatus is the answer of sharedseq_protocol.
func (r *rules) protocolStatus(comet *cometbft.Rotation) *client.Protocol {
	state := cometbft.Protocol{Params: r.cfg.Params(r.core.Rules().Version)}
	if comet != nil {
		state = comet.Protocol()
	}
	if !state.Params.Agreed() {
		state.Params = r.cfg.Params(protocol.V1)
	}
	out := protocolOf(&state, r.settings)
	out.Engines = r.releases.list()
	out.Program = version.String()
	return out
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
