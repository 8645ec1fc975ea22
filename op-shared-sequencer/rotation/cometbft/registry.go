package cometbft

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	abci "github.com/cometbft/cometbft/abci/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Registry is this node's view of the set's registry on L1. No call waits for L1, and only votes depend on the answers: a
// replay reads the entries from the blocks.
type Registry interface {
	// Follow names the registry, zero for none, and how many of its entries the set has taken.
	Follow(registry common.Address, taken uint64)
	// Final returns the next entries that are in a final L1 block, and how many of them other operators have had the time to see.
	Final(registry common.Address, taken uint64) (entries []operators.Entry, settled int)
}

type noRegistry struct{}

func (noRegistry) Follow(common.Address, uint64)                         {}
func (noRegistry) Final(common.Address, uint64) ([]operators.Entry, int) { return nil, 0 }

// The heights for which a leader leaves entries out after the set has not agreed on them.
const minEntryPause, maxEntryPause = 8, 1024

// entryPause keeps operators whose views of L1 differ from losing round after round.
type entryPause struct {
	taken, until, length uint64
}

func (p *entryPause) holds(s *state) bool { return p.taken == s.set.Taken() && s.height < p.until }

// proposed starts a pause. It ends early if the set takes the entries.
func (p *entryPause) proposed(s *state) {
	if p.taken != s.set.Taken() {
		p.length = 0
	}
	p.length = min(max(2*p.length, minEntryPause), maxEntryPause)
	p.taken, p.until = s.set.Taken(), s.height+p.length
}

// update returns what this operator adds to a sealing block in a round, nil if nothing is due. Only the first round has
// entries, so that they never cost a height more than one.
func (a *app) update(s *state, round int32) *operators.Update {
	u := &operators.Update{From: s.set.Taken(), Claims: a.claims.valid(s)}
	if round == 0 && !a.entryPause.holds(s) {
		entries, settled := a.cfg.Registry.Final(s.set.Params().Registry, u.From)
		u.Entries = entries[:min(settled, operators.MaxUpdateEntries)]
	}
	if len(u.Entries)+len(u.Claims) == 0 {
		return nil
	}
	return u
}

// checkEntries says whether this node has seen an update's entries in a final L1 block.
func (a *app) checkEntries(s *state, u *operators.Update) error {
	registry := s.set.Params().Registry
	final, _ := a.cfg.Registry.Final(registry, u.From)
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

// followRegistry brings this node in line with the set at the end of a slot.
func (a *app) followRegistry(s *state) {
	a.cfg.Registry.Follow(s.set.Params().Registry, s.set.Taken())
	a.peers.setSeats(s.set)
	a.claims.prune(s)
}

// claimSeat asks for the power of this operator's bond, if it could use it now.
func (a *app) claimSeat(s *state) {
	if a.signer == nil || a.guard.held.Load() || a.phase() != voting {
		return
	}
	key, err := s.set.Claimable(a.signer.Address())
	if err != nil || voterOf(key) != a.self {
		return
	}
	ready := a.machine.Ready()
	if slices.ContainsFunc(a.quorumReady(), func(id sequence.ChainID) bool { return !slices.Contains(ready, id) }) {
		return
	}
	c, err := operators.SignClaim(a.setID, s.height, a.cfg.OperatorKey, a.consensusKey)
	if err == nil {
		err = a.broadcast(kindClaim, c.Encode())
	}
	if err != nil {
		a.log.Warn("Claim for this operator's seat cannot be sent", "err", err)
		return
	}
	_ = a.claims.add(s, c) // a seated operator may be the only one
}

func (a *app) takeClaim(data []byte) error {
	c, err := operators.DecodeClaim(data)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrGarbage, err)
	}
	err = a.claims.add(a.current(), c)
	if err != nil && !errors.Is(err, operators.ErrClaim) && !errors.Is(err, ErrKnown) {
		return fmt.Errorf("%w: %w", ErrNotNow, err)
	}
	return err
}

// claimPool has each operator's newest claim.
type claimPool struct {
	mu      sync.Mutex
	waiting map[common.Address]operators.Claim
}

func (p *claimPool) add(s *state, c operators.Claim) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if was, ok := p.waiting[c.Address]; ok && was.Height >= c.Height {
		return ErrKnown
	}
	if err := s.set.CheckClaim(&c, s.height+1); err != nil {
		return err
	}
	if p.waiting == nil {
		p.waiting = map[common.Address]operators.Claim{}
	}
	p.waiting[c.Address] = c
	return nil
}

func (p *claimPool) prune(s *state) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.waiting, func(_ common.Address, c operators.Claim) bool { return s.set.CheckClaim(&c, s.height+1) != nil })
}

// valid returns claims that the next block can carry together.
func (p *claimPool) valid(s *state) (claims []operators.Claim) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) == 0 {
		return nil
	}
	set := s.set.Clone()
	for _, a := range slices.SortedFunc(maps.Keys(p.waiting), common.Address.Cmp) {
		one := &operators.Update{From: set.Taken(), Claims: []operators.Claim{p.waiting[a]}}
		if len(claims) < operators.MaxOperators && set.Update(one, s.height+1) == nil {
			claims = append(claims, p.waiting[a])
		}
	}
	return claims
}

// work returns what the next block shows of the operators' work, given its maker and the votes in it.
func (s *state) work(creator voter, commit abci.CommitInfo) certify.Turn {
	if s.set.Params().Registry == (common.Address{}) {
		return certify.Turn{}
	}
	turn := certify.Turn{Leader: s.operator(creator)}
	for _, v := range commit.Votes {
		if v.BlockIdFlag == cmtproto.BlockIDFlagCommit {
			turn.Votes = append(turn.Votes, client.Signer{Address: s.operator(voter(v.Validator.Address)), Power: hexutil.Uint64(v.Validator.Power)})
		}
	}
	return turn
}

// Registry returns how far the set follows its registry, except for what only L1 knows.
func (r *Rotation) Registry() *client.Registry {
	set := r.app.current().set
	out := &client.Registry{Address: set.Params().Registry, Entries: hexutil.Uint64(set.Taken()), Seats: []client.Seat{}}
	if c := r.app.standing.Load(); c != nil && c.Standing.Registry == out.Address {
		out.Certified = c
	}
	for _, seat := range set.Seats() {
		o, _ := set.Operator(seat.Address)
		out.Seats = append(out.Seats, client.Seat{
			Name: cmp.Or(o.Name, seat.Name), Address: seat.Address, Node: seat.Node,
			Bonded: hexutil.Uint64(seat.Power), Power: hexutil.Uint64(o.Power), Waits: waits(set, seat, o.Power),
		})
	}
	return out
}

// waits says why an operator does not have the power of its bond.
func waits(set *operators.Set, seat operators.Seat, power uint64) string {
	switch key, err := set.Claimable(seat.Address); {
	case power == seat.Power:
		return ""
	case err == nil:
		return fmt.Sprintf("its node has to catch up on all chains, with its operator key and the consensus key %s", key)
	case !errors.Is(err, operators.ErrNoClaim):
		return err.Error()
	case seat.Power == 0 && len(set.Operators()) == 1:
		return "it is the last operator"
	}
	return "each slot moves a third of the set's power at most"
}
