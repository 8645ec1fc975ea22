package messagecheck

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ethereum-optimism/optimism/op-core/interop/messages"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
)

// drawSets adds a fourth chain, and divides them so that there are messages both within a set and between two.
func drawSets(dc *devnet.Config, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1<<32))
	dc.Chains = append(slices.Clone(dc.Chains), slices.Max(dc.Chains)+1)
	left := shuffled(rng, dc.Chains)
	sizes := [][]int{{3, 1}, {2, 2}, {2, 1, 1}}
	for _, size := range sizes[rng.IntN(len(sizes))] {
		dc.Sets = append(dc.Sets, genesis.Set{Chains: left[:size]})
		left = left[size:]
	}
}

func shuffled[T any](rng *rand.Rand, list []T) []T {
	list = slices.Clone(list)
	rng.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// betweenSets is the forgery of a devnet that has several.
func betweenSets(d *devnet.Devnet) []*forgery {
	if len(d.Genesis().Sets()) == 1 {
		return nil
	}
	return []*forgery{{name: "another dependency set", rule: executor.RuleDependencySet, foreign: true}}
}

// linkedSets are those with more than one chain.
func linkedSets(d *devnet.Devnet) [][]uint64 {
	return slices.DeleteFunc(d.Genesis().Sets(), func(set []uint64) bool { return len(set) == 1 })
}

// others returns the other chains of a chain's set, and those of other sets.
func others(d *devnet.Devnet, chain uint64) (linked, foreign []uint64) {
	for _, set := range d.Genesis().Sets() {
		if i := slices.Index(set, chain); i >= 0 {
			linked = slices.Delete(set, i, i+1)
		} else {
			foreign = append(foreign, set...)
		}
	}
	return linked, foreign
}

// initiateFor sends a chain the message that a forgery begins with.
func (s *sender) initiateFor(ctx context.Context, f *forgery, chain uint64) (messages.Message, error) {
	sources, foreign := others(s.t.d, chain)
	if f.foreign {
		sources = foreign
	}
	return s.initiate(ctx, shuffled(s.rng, sources)[0], chain)
}

// compareWithStock has verifiers that know only one set each derive all that has happened.
func (r *run) compareWithStock(ctx context.Context) error {
	if r.cfg.Supernode == "" {
		return nil
	}
	r.Say("a stock op-supernode derives each dependency set of %v", r.d.Genesis().Sets())
	ctx, cancel := context.WithTimeout(ctx, pace.Of(settleTime)+r.cfg.Duration)
	defer cancel()
	upTo := uint64(time.Now().Unix())
	if err := r.d.CompareWithStock(ctx, r.cfg.Supernode, upTo); err != nil {
		return err
	}
	r.rep.SuperRoots = upTo - r.d.Genesis().L1.Timestamp
	return nil
}
