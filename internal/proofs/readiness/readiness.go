// Package readiness says whether a challenger can rely on a node, and whether its chains' withdrawals are backed. A
// running node and check-config use the same rules, each with its own [Node].
package readiness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-node/node/safedb"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
)

// Kind is the cause of a finding.
type Kind string

const (
	// History: the node lacks safe heads that games need.
	History Kind = "history"
	// Anchor: the node does not give the root at which games start.
	Anchor Kind = "anchor"
	// Contracts: chains of one dependency set have different factories or lockboxes.
	Contracts Kind = "contracts"
	// Sets: the node has verified chains of different dependency sets as one.
	Sets Kind = "sets"
	// Clients: a client that the operator has named cannot do its task.
	Clients Kind = "clients"
	// Unknown: L1 or the node has not answered, so any of the others may hold.
	Unknown Kind = "unknown"
)

// Finding is a danger to some chains' money, with the way out.
type Finding struct {
	Kind   Kind
	Chains []uint64
	Text   string
}

// ErrWillDerive is the answer of a node that has yet to start, for a root that it will derive from L1.
var ErrWillDerive = errors.New("the client does not have this block yet")

// Node is what a challenger would ask.
type Node interface {
	// Gaps returns the blocks of a chain whose L1 blocks the node does not know, and will not learn by itself.
	Gaps(ctx context.Context, chain uint64) (safedb.Gaps, error)
	// Root returns what the node has in the place of a factory's anchor, at that route of its RPC.
	Root(ctx context.Context, f *games.Factory, route string) (common.Hash, error)
}

// Hosted is one of the node's chains.
type Hosted struct {
	Rollup *rollup.Config
	Set    depset.DependencySet // nil: it has none
}

func (h Hosted) hasNeighbours() bool { return h.Set != nil && len(h.Set.Chains()) > 1 }

// Supernode is a group of the node's chains that have joint super roots.
type Supernode struct {
	Chains []uint64 // ascending
	// Mixed explains that its verifier has had chains of other sets. nil: it has not.
	Mixed error
}

// Checker compares a node with its chains' contracts.
type Checker struct {
	L1     ethereum.ContractCaller
	Chains []Hosted
	// Supernodes have each of the chains once.
	Supernodes []Supernode
	Node       Node
	// NoChallenger says that the node serves none, and so needs no history of safe heads.
	NoChallenger bool
	// Named are the clients that the operator has named, by role and chain.
	Named map[Role]map[uint64]Client
	// ShownAtOnce says that the report is not kept for later. Only such a report advises opcm.migrate: the call may be
	// made a moment after the check, and a second one can corrupt the factory.
	ShownAtOnce bool
	// Simulator tries opcm.migrate for such a report.
	Simulator games.L1
}

// Report is the result of a check.
type Report struct {
	Findings []Finding
	// Verified says what works. Unchecked names what could not be verified, with the way to check it, and is no danger.
	Verified, Unchecked []string
	// Factories are those that could be read.
	Factories []*games.Factory

	public bool // anybody can read it, so it has no errors of the operator's network in what is unchecked
}

func about(chains []games.Chain, format string, args ...any) string {
	return games.Names(chains) + ": " + fmt.Sprintf(format, args...)
}

func (r *Report) verified(chains []games.Chain, format string, args ...any) {
	r.Verified = append(r.Verified, about(chains, format, args...))
}

func (r *Report) unchecked(chains []games.Chain, format string, args ...any) {
	for i, arg := range args {
		if err, ok := arg.(error); ok && r.public && !errors.Is(err, ErrWillDerive) && !errors.Is(err, errYoung) {
			args[i] = "a request has failed, and check-config --online says why"
		}
	}
	r.Unchecked = append(r.Unchecked, about(chains, format, args...))
}

// Has says whether one of some findings is of a kind.
func Has(found []Finding, kind Kind) bool {
	return slices.ContainsFunc(found, func(f Finding) bool { return f.Kind == kind })
}

func (r *Report) add(kind Kind, chains []games.Chain, format string, args ...any) {
	f := Finding{Kind: kind, Text: about(chains, format, args...)}
	for _, c := range chains {
		f.Chains = append(f.Chains, c.ID)
	}
	r.Findings = append(r.Findings, f)
}

func (r *Report) unknown(err error, chains ...games.Chain) {
	r.add(Unknown, chains, "it is not known whether fault proofs work: %s", err)
}

// Check asks L1 and the node once.
func (c *Checker) Check(ctx context.Context) *Report {
	r := &Report{public: !c.ShownAtOnce}
	for _, s := range c.Supernodes {
		if s.Mixed != nil {
			r.Findings = append(r.Findings, Finding{Kind: Sets, Chains: s.Chains, Text: s.Mixed.Error()})
		}
	}
	var chains []games.Chain
	for _, hosted := range c.Chains {
		chain, err := games.ReadChain(ctx, c.L1, hosted.Rollup)
		switch {
		case err == nil:
			chains = append(chains, chain)
		case errors.Is(err, games.ErrNoAnswer) && c.NoChallenger && !hosted.hasNeighbours(): // its contracts are from before fault proofs
			r.unchecked([]games.Chain{chain}, "its fault proofs and withdrawals (%s): if it has fault proofs, check the portal's address", err)
		default:
			r.unknown(err, chain)
		}
	}
	for _, set := range c.dependencySets(chains) {
		c.checkShared(ctx, r, set.chains, set.size)
	}
	for _, group := range games.ByFactory(chains) {
		f, err := games.ReadFactory(ctx, c.L1, group)
		if err != nil {
			r.unknown(err, group...)
			continue
		}
		r.Factories = append(r.Factories, f)
		c.checkVersions(ctx, r, f)
		c.nameUnseen(r, f)
		if c.NoChallenger {
			c.checkBlocks(ctx, r, f)
		} else if c.checkHistory(ctx, r, f) {
			c.checkAnchor(ctx, r, f, len(chains) == len(c.Chains))
		}
	}
	if len(r.Findings) > 0 { // any of them may spoil a game
		r.Verified = nil
	}
	return r
}

// Moved says whether a portal has other contracts than in a report, as after opcm.migrate. It asks much less than Check.
func (c *Checker) Moved(ctx context.Context, since *Report) (bool, error) {
	for _, f := range since.Factories {
		for _, before := range f.Chains {
			now, err := games.ReadChain(ctx, c.L1, before.Rollup)
			if err != nil {
				return false, err
			}
			if now != before {
				return true, nil
			}
		}
	}
	return false, nil
}

// checkVersions names contracts that the other checks may misread.
func (c *Checker) checkVersions(ctx context.Context, r *Report, f *games.Factory) {
	switch untested, err := games.Untested(ctx, c.L1, f.Chains); {
	case err != nil:
		r.unchecked(f.Chains, "the versions of the contracts on L1 (%s): ask again", err)
	case len(untested) > 0:
		r.unchecked(f.Chains, "whether these checks hold for %s: this release has not been tested with that, so rehearse a game and a withdrawal on a testnet with the same contracts", strings.Join(untested, ", "))
	}
}

// nameUnseen names what decides a factory's games, and no node can see.
func (c *Checker) nameUnseen(r *Report, f *games.Factory) {
	switch {
	case !f.Known():
		r.unchecked(f.Chains, "what games of type %d need, which this release does not know and takes for games about output roots: see the manual of their programs", f.Type)
	case c.playsGames(f):
		r.unchecked(f.Chains, "whether the prestate of the factory %s has the chains' forks and dependency set: build it from their files, and compare the hashes", f.Address)
	}
}

// dependencySet has those of its chains that the node hosts.
type dependencySet struct {
	chains []games.Chain
	size   int
}

// dependencySets groups the chains that have one.
func (c *Checker) dependencySets(chains []games.Chain) (sets []dependencySet) {
	grouped := map[uint64]bool{}
	for _, hosted := range c.Chains {
		if hosted.Set == nil {
			continue
		}
		var set []games.Chain
		for _, chain := range chains {
			if !grouped[chain.ID] && hosted.Set.HasChain(eth.ChainIDFromUInt64(chain.ID)) {
				grouped[chain.ID] = true
				set = append(set, chain)
			}
		}
		if len(set) > 0 {
			sets = append(sets, dependencySet{set, len(hosted.Set.Chains())})
		}
	}
	return sets
}

// checkShared covers the prestate too, which belongs to the factory.
func (c *Checker) checkShared(ctx context.Context, r *Report, set []games.Chain, size int) {
	differs := func(other games.Chain) bool {
		return other.Factory != set[0].Factory || other.Lockbox != set[0].Lockbox
	}
	if !slices.ContainsFunc(set, differs) {
		return
	}
	r.add(Contracts, set, "they are in one dependency set, but do not share one dispute game factory, prestate and lockbox on L1. "+
		"From Lagoon on, bridged ether is withdrawn from other users' deposits, and honest proposals can lose. %s (docs/adopting.md#share-the-contracts-on-l1)", c.wayToShare(ctx, set, size))
}

func (c *Checker) wayToShare(ctx context.Context, set []games.Chain, size int) string {
	if !c.ShownAtOnce {
		return "Run check-config --online, which reads L1 anew, and says whether they can be merged"
	}
	err := games.CheckMigration(ctx, c.Simulator, set)
	switch _, refused := errors.AsType[games.Refusal](err); {
	case refused:
		return fmt.Sprintf("But %s", err)
	case err != nil:
		return fmt.Sprintf("It is not known whether they can be merged: %s", err)
	case len(set) < size:
		return fmt.Sprintf("Their set has %d chains, which can only be merged all at once: check again at a node that has them all", size)
	}
	return "They meet the requirements of opcm.migrate, which their owner calls once, for all of them: op-shared-sequencer fault-proofs migration prints the call"
}

// checkHistory says whether the node has all that open games need.
func (c *Checker) checkHistory(ctx context.Context, r *Report, f *games.Factory) (whole bool) {
	before := len(r.Findings)
	for _, chain := range f.Chains {
		gaps, err := c.Node.Gaps(ctx, chain.ID)
		if err != nil {
			r.unknown(err, chain)
			continue
		}
		if needed := neededOf(gaps, f, chain); len(needed) > 0 {
			r.add(History, []games.Chain{chain}, "a challenger cannot rely on this node, which lacks the safe heads of blocks %d to %d: a false root could win. "+
				"Run op-node read-safe-heads --from %d=<a node that has them>, with more --days if they are over 30 days old (docs/fault-proofs.md#the-history-of-safe-heads)", needed[0].From, needed[len(needed)-1].To, chain.ID)
		}
	}
	return len(r.Findings) == before
}

// neededOf leaves out the gaps about which no game can ask.
func neededOf(gaps safedb.Gaps, f *games.Factory, chain games.Chain) safedb.Gaps {
	if !f.Anchored() { // no stranger can open a game, so the history may begin anywhere
		return slices.DeleteFunc(slices.Clone(gaps), func(g safedb.Gap) bool { return g.From == 0 })
	}
	first := max(f.Block(chain, f.Since), chain.Rollup.Genesis.L2.Number+1) // the genesis needs no record
	return gaps.Without(0, first-1)
}

// checkAnchor compares roots. Unless all portals have answered, the factory may have more chains than it seems.
func (c *Checker) checkAnchor(ctx context.Context, r *Report, f *games.Factory, allRead bool) {
	wrong := Anchor
	if !allRead {
		wrong = Unknown
	}
	i := slices.IndexFunc(c.Supernodes, func(s Supernode) bool { return slices.Contains(s.Chains, f.Chains[0].ID) })
	route, err := f.Route(c.Supernodes[i].Chains)
	if err != nil {
		r.add(wrong, f.Chains, "a challenger cannot rely on this node: %s", err)
		return
	}
	if !f.Anchored() {
		r.unchecked(f.Chains, "this node's roots, and how far back its safe heads go, as the factory %s has no anchor yet: ask again once op-challenger has closed a game", f.Address)
		return
	}
	root, err := c.Node.Root(ctx, f, route)
	switch {
	case errors.Is(err, ErrWillDerive):
		r.unchecked(f.Chains, "whether this node gives the anchor of the factory %s, at %d (%s): see status once it has synced", f.Address, f.At, err)
	case err != nil:
		r.add(Unknown, f.Chains, "this node does not give the anchor of the factory %s, at %d, so a challenger skips every game: %s. "+
			"Let it sync, on clients that keep old blocks (docs/runbook.md#faultproofsatrisk)", f.Address, f.At, err)
	case root != f.Anchor:
		r.add(wrong, f.Chains, "a challenger cannot rely on this node: the anchor of the factory %s, at %d, is %s, and this node has %s. "+
			"Give it all the chains of that factory, and compare their blocks with another node (docs/runbook.md#faultproofsatrisk)", f.Address, f.At, f.Anchor, root)
	case f.Known():
		r.verified(f.Chains, "a challenger can rely on this node for the safe heads and the anchor of the factory %s, once it has synced", f.Address)
	}
}

// checkBlocks compares the anchor with each chain's own block. Unlike a super root, that takes neither safe heads nor the
// factory's other chains. A node without a challenger need not keep so old a block.
func (c *Checker) checkBlocks(ctx context.Context, r *Report, f *games.Factory) {
	if !f.Anchored() || !f.Known() {
		return
	}
	for _, chain := range f.Chains {
		part, err := f.Part(ctx, c.L1, chain)
		if err != nil && !errors.Is(err, games.ErrNoAnswer) {
			r.unknown(err, chain)
			continue
		}
		var root common.Hash
		if err == nil {
			root, err = c.Node.Root(ctx, part, games.ChainRoute(chain.ID))
		}
		switch {
		case err != nil:
			r.unchecked([]games.Chain{chain}, "whether the anchor of the factory %s is a root of this node's blocks (%s): see status at a node that serves a challenger", f.Address, err)
		case root != part.Anchor:
			r.add(Anchor, part.Chains, "the anchor of the factory %s has the root %s for block %d, and this node has %s: a false root has won, or this node is on a fork. "+
				"Compare that block with another node (docs/runbook.md#faultproofsatrisk)", f.Address, part.Anchor, part.At, root)
		}
	}
}
