package governance

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/backoff"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Registry is this node's view of the set's registry on L1. cometbft.Registry explains the methods.
type Registry interface {
	Follow(registry common.Address, taken uint64)
	Final(registry common.Address, taken uint64) (entries []operators.Entry, settled int)
}

// The heights for which a leader leaves entries out after the set has not agreed on them.
const minEntryPause, maxEntryPause = 8, 1024

// entryPause keeps operators whose views of L1 differ from losing round after round.
type entryPause struct {
	taken uint64
	pause backoff.Pause[uint64]
}

func (p *entryPause) holds(s *agreed.State) bool {
	return p.taken == s.Set.Taken() && p.pause.Holds(s.Height)
}

// proposed starts a pause. It ends early if the set takes the entries.
func (p *entryPause) proposed(s *agreed.State) {
	if p.taken != s.Set.Taken() {
		*p = entryPause{taken: s.Set.Taken()}
	}
	p.pause.Fail(s.Height, minEntryPause, maxEntryPause)
}

// update returns what this operator adds to a sealing block in a round, nil if nothing is due. Only the first round has
// entries, so that they never cost a height more than one.
func (p *Pool) update(s *agreed.State, round int32) *operators.Update {
	u := &operators.Update{From: s.Set.Taken(), Claims: p.claims.valid(s)}
	if round == 0 && !p.entryPause.holds(s) {
		entries, settled := p.cfg.Registry.Final(s.Set.Params().Registry, u.From)
		u.Entries = entries[:min(settled, operators.MaxUpdateEntries)]
	}
	if len(u.Entries)+len(u.Claims) == 0 {
		return nil
	}
	return u
}

// CheckEntries says whether this node has seen an update's entries in a final L1 block.
func (p *Pool) CheckEntries(s *agreed.State, u *operators.Update) error {
	registry := s.Set.Params().Registry
	final, _ := p.cfg.Registry.Final(registry, u.From)
	for i, e := range u.Entries {
		if i == len(final) {
			return fmt.Errorf("entry %d of registry %s is not final at this operator's L1 node", u.From+uint64(i), registry)
		}
		if e != final[i] {
			return fmt.Errorf("entry %d of registry %s is another one on L1", u.From+uint64(i), registry)
		}
	}
	return nil
}

// Claim sends this operator's claim of its seat.
func (p *Pool) Claim(c operators.Claim) error {
	_ = p.claims.add(p.cfg.State(), c) // a seated operator may be the only one
	return p.cfg.Broadcast(gossip.Claim, c.Encode())
}

func (p *Pool) takeClaim(data []byte) error {
	c, err := operators.DecodeClaim(data)
	if err != nil {
		return fmt.Errorf("%w: %w", gossip.ErrGarbage, err)
	}
	err = p.claims.add(p.cfg.State(), c)
	if err != nil && !errors.Is(err, operators.ErrClaim) && !errors.Is(err, gossip.ErrKnown) {
		return fmt.Errorf("%w: %w", gossip.ErrNotNow, err)
	}
	return err
}

// claimPool has each operator's newest claim.
type claimPool struct {
	mu      sync.Mutex
	waiting map[common.Address]operators.Claim
}

func (p *claimPool) add(s *agreed.State, c operators.Claim) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if was, ok := p.waiting[c.Address]; ok && was.Height >= c.Height {
		return gossip.ErrKnown
	}
	if err := s.Set.CheckClaim(&c, s.Height+1); err != nil {
		return err
	}
	if p.waiting == nil {
		p.waiting = map[common.Address]operators.Claim{}
	}
	p.waiting[c.Address] = c
	return nil
}

func (p *claimPool) prune(s *agreed.State) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.waiting, func(_ common.Address, c operators.Claim) bool { return s.Set.CheckClaim(&c, s.Height+1) != nil })
}

// valid returns claims that the next block can carry together.
func (p *claimPool) valid(s *agreed.State) (claims []operators.Claim) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) == 0 {
		return nil
	}
	set := s.Set.Clone()
	for _, a := range slices.SortedFunc(maps.Keys(p.waiting), common.Address.Cmp) {
		one := &operators.Update{From: set.Taken(), Claims: []operators.Claim{p.waiting[a]}}
		if len(claims) < operators.MaxOperators && set.Update(one, s.Height+1) == nil {
			claims = append(claims, p.waiting[a])
		}
	}
	return claims
}
