package bundlepool

import (
	"slices"
	"sync/atomic"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// admission has the settings that decide whether a bundle may come in, whatever the pool holds. It also asks the chains about
// a bundle that arrives. It has no lock, and its methods may be called concurrently.
type admission struct {
	cfg    *Config
	chains map[sequence.ChainID]*rules

	// The set can change these while the pool runs.
	followers  atomic.Bool
	protocol   atomic.Uint64
	syncChains atomic.Pointer[[]sequence.ChainID]
}

func newAdmission(cfg *Config) *admission {
	a := &admission{cfg: cfg, chains: map[sequence.ChainID]*rules{}}
	for _, c := range cfg.Chains {
		a.chains[c] = newRules(c)
	}
	a.followers.Store(cfg.Followers)
	return a
}

// SetFollowers replaces Config.Followers.
func (p *Pool) SetFollowers(allowed bool) { p.admission.followers.Store(allowed) }

// SetProtocol says which protocol version the set has. Until then it is 1.
func (p *Pool) SetProtocol(version uint64) { p.admission.protocol.Store(version) }

// SetSyncChains says which chains have opted in to synchronous calls.
func (p *Pool) SetSyncChains(chains []sequence.ChainID) {
	p.admission.syncChains.Store(new(slices.Clone(chains)))
}

// Brackets says whether a chain's transactions can call other chains.
func (p *Pool) Brackets(chain sequence.ChainID) bool {
	return p.admission.protocolVersion() >= protocol.V3 && p.admission.optedIn(chain)
}

func (a *admission) protocolVersion() uint64 { return max(a.protocol.Load(), 1) }

// optedIn says whether a chain takes synchronous calls.
func (a *admission) optedIn(chain sequence.ChainID) bool {
	chains := a.syncChains.Load()
	return chains != nil && slices.Contains(*chains, chain)
}

// stillAllows says whether the present settings let a waiting bundle run. It may have come in under others, before a restart.
func (a *admission) stillAllows(b *sequence.Bundle) bool {
	follows := b.Terms.Followed() != common.Hash{}
	if follows && !a.followers.Load() {
		return false
	}
	return b.Version() <= a.protocolVersion()
}

// check applies the settings to a bundle that arrives, and decodes it. Error: *InvalidError.
func (a *admission) check(b *sequence.Bundle) (*Entry, error) {
	if len(b.Items) == 0 {
		return nil, invalid(ErrEmpty, "it has no items, expected at least one transaction")
	}
	if len(b.Items) > a.cfg.MaxItems {
		return nil, invalid(ErrTooManyItems, "it has %d items, expected at most %d", len(b.Items), a.cfg.MaxItems)
	}
	// Before encoding and hashing it, which would cost us more than it cost the sender.
	size := 0
	for i := range b.Items {
		size += len(b.Items[i].Transaction)
	}
	if size > a.cfg.MaxBundleBytes {
		return nil, invalid(ErrTooLarge, "its transactions have %d bytes, expected at most %d for the bundle", size, a.cfg.MaxBundleBytes)
	}
	if size = len(b.Encode()); size > a.cfg.MaxBundleBytes {
		return nil, invalid(ErrTooLarge, "it has %d bytes, expected at most %d", size, a.cfg.MaxBundleBytes)
	}
	if err := checkEngineCost(b.Terms); err != nil {
		return nil, err
	}
	if hash := b.Terms.Followed(); hash != (common.Hash{}) && !a.followers.Load() {
		return nil, invalid(ErrFollows, "this operator takes no bundle that follows a transaction by its hash, such as %s: put the transaction in as its first item", hash)
	}
	if v := b.Version(); v > a.protocolVersion() {
		return nil, invalid(ErrVersion, "its required logs or calls to other chains need protocol version %d, which this set has not activated", v)
	}
	if err := a.checkOptedIn(b); err != nil {
		return nil, err
	}
	e, err := a.decode(b, size, withLimits)
	if err != nil {
		return nil, err
	}
	if err := a.cfg.Cadences.Check(b.Chains()...); err != nil {
		return nil, invalid(ErrUnknownChain, "%v", err)
	}
	if err := a.checkSets(e); err != nil {
		return nil, err
	}
	return e, nil
}

// checkOptedIn refuses an intent on a chain that takes none.
func (a *admission) checkOptedIn(b *sequence.Bundle) error {
	if b.Intent() == nil {
		return nil
	}
	for i, it := range b.Items {
		if !a.optedIn(it.Chain) {
			return &InvalidError{Item: i, Chain: it.Chain, Kind: ErrUnknownChain, Detail: "it has not opted in to synchronous calls: see the parameter sync-chains"}
		}
	}
	return nil
}
