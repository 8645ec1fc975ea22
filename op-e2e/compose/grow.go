package compose

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// approvalTime is how long a change of the set may wait for approvals, in block times.
const approvalTime = 600

// AddOperator takes another operator into a set that runs, as op-node/README.md has it: it
// gets keys and containers, the others learn its address, it fetches
// what was agreed on, and then they approve it. Begun again, it goes on where it ended.
func (d *Devnet) AddOperator(ctx context.Context) error {
	if err := d.running(ctx); err != nil {
		return err
	}
	l := d.layout
	if l.alone() {
		return errors.New("the operator of this devnet is alone and agrees with nobody: make one with OPERATORS=2 or more")
	}
	set, err := d.reach.sequencer(1).Operators(ctx)
	if err != nil {
		return err
	}
	last := l.Members[len(l.Members)-1]
	number := last.Number
	if !inSet(set, last.account().Address) {
		d.say("operator %d has files and is not in the set: going on with it", number)
	} else {
		if number++; number > MaxOperators {
			return fmt.Errorf("%d operators: expected at most %d", number, MaxOperators)
		}
		if err := portsFree(l.publishedBy(number)); err != nil {
			return err
		}
		l.Members = append(l.Members, operator{Number: number, Power: 1})
	}
	n, err := l.render(ctx, d.dir)
	if err != nil {
		return err
	}
	record := n.Homes[number-1].Operator
	d.say("operator %d: keys and files are made", number)
	// The others read its address from their file of peers, unless an earlier release has started them.
	if exists(filepath.Join(d.dir, homeOf(1), consensusDir)) {
		if err := d.roll(ctx, func(m operator) []string { return []string{nodeService(m.Number)} }, number, 0); err != nil {
			return err
		}
	}
	d.say("starting operator %d, which fetches what was agreed on", number)
	if err := d.docker.composeRun(ctx, append([]string{"up", "--detach"}, l.services(number)...)...); err != nil {
		return err
	}
	if err := d.reach.awaitCaughtUp(ctx, number, l.Members[0].Number); err != nil {
		return err
	}
	if err := d.reach.awaitVoting(ctx, number, false, 0); err != nil {
		return err
	}
	d.say("operator %d has caught up; the others approve it", number)
	if err := d.approve(ctx, operators.Change{Kind: operators.AddOperator, Operator: record}, number); err != nil {
		return err
	}
	if err := awaitMoving(ctx, stallTime, fmt.Sprintf("operator %d to be in the set", number), func(ctx context.Context) (uint64, bool, error) {
		set, err := d.reach.sequencer(1).Operators(ctx)
		return 0, err == nil && inSet(set, record.Address), err
	}); err != nil {
		return err
	}
	if err := d.reach.awaitVoting(ctx, number, true, 0); err != nil {
		return err
	}
	// Without followers, batchers and proposer may ask it.
	if err := d.docker.composeRun(ctx, "up", "--detach"); err != nil {
		return err
	}
	d.say("operator %d votes. %s", number, Tolerance(l.powers()))
	if _, err := d.timekeeper(l.nodes(), 0).await(ctx); err != nil {
		return err
	}
	return d.Describe()
}

// AddChain has another chain, whose contracts are on L1 since its genesis, sequenced with the
// others: op-geths for it at every operator, op-nodes that know it, and the approval of all.
// It then makes its blocks since genesis, beside those of the others.
func (d *Devnet) AddChain(ctx context.Context) error {
	if err := d.running(ctx); err != nil {
		return err
	}
	l := d.layout
	g, err := genesis.Load(filepath.Join(d.dir, genesisDir))
	if err != nil {
		return err
	}
	chain := l.ChainIDs[len(l.ChainIDs)-1]
	joined, err := d.sequenced(ctx, chain)
	if err != nil {
		return err
	}
	if !joined {
		d.say("chain %d has files and is not sequenced: going on with it", chain)
	} else {
		chain++
		if _, ok := g.L2[chain]; !ok {
			return fmt.Errorf("the contracts of chain %d are not on L1: a devnet takes %d chains in beside those it was made with; make one with more CHAINS", chain, spareChains)
		}
		added := map[int]string{}
		for _, m := range l.nodes() {
			added[l.enginePort(m.Number, len(l.ChainIDs))] = fmt.Sprintf("op-geth of %s, chain %d", title(m.Number), chain)
		}
		if err := portsFree(added); err != nil {
			return err
		}
		l.ChainIDs = append(l.ChainIDs, chain)
		if _, err := l.render(ctx, d.dir); err != nil {
			return err
		}
		d.say("chain %d: files are made", chain)
	}
	// Every operator has to name the chain before it can join.
	if err := d.roll(ctx, func(m operator) []string {
		return []string{engineService(m.Number, chain), nodeService(m.Number)}
	}, 0, chain); err != nil {
		return err
	}
	if !l.alone() {
		d.say("all operators know chain %d; they approve it", chain)
		if err := d.approve(ctx, operators.Change{Kind: operators.JoinChain, Chain: sequence.ChainID(chain)}, 0); err != nil {
			return err
		}
	}
	if err := d.docker.composeRun(ctx, "up", "--detach"); err != nil { // its batcher
		return err
	}
	d.say("chain %d makes its blocks since genesis", chain)
	if _, err := d.timekeeper(l.nodes(), 0).await(ctx); err != nil {
		return err
	}
	return d.Describe()
}

// roll has docker compose take over what was changed of the operators' services, one operator
// after the other, each when the one before takes part again: the set goes on meanwhile, if
// it can do without one. except is an operator that is not in the set yet, joining a
// chain that is not, 0 for none.
func (d *Devnet) roll(ctx context.Context, services func(operator) []string, except int, joining uint64) error {
	for _, m := range d.layout.nodes() {
		if m.Number == except {
			continue
		}
		d.say("%s takes the change over", title(m.Number))
		if err := d.docker.composeRun(ctx, append([]string{"up", "--detach", "--no-deps"}, services(m)...)...); err != nil {
			return err
		}
		if err := d.reach.awaitVoting(ctx, m.Number, !isFollower(m.Number), joining); err != nil {
			return err
		}
	}
	return nil
}

// approve has operators sign a change until more than two thirds of the power have.
func (d *Devnet) approve(ctx context.Context, change operators.Change, except int) error {
	set, err := d.reach.sequencer(1).Operators(ctx)
	if err != nil {
		return err
	}
	change.Nonce = uint64(time.Now().UnixNano())
	change.Expiry = sequence.Slot(time.Now().Add(approvalTime * d.layout.slot()).Unix())
	var power uint64
	for i := range d.layout.Members {
		m := &d.layout.Members[i]
		if m.Number == except {
			continue
		}
		signed, err := operators.SignChange(set.Set, change, m.account().Key)
		if err != nil {
			return err
		}
		if _, err := d.reach.sequencer(1).SubmitChange(ctx, signed); err != nil {
			return fmt.Errorf("approval of operator %d: %w", m.Number, err)
		}
		if power += m.Power; 3*power > 2*uint64(set.TotalPower) {
			return nil
		}
	}
	return fmt.Errorf("%s: approved by power %d of %d, which is not more than two thirds", change.String(), power, uint64(set.TotalPower))
}

func inSet(set *rpc.Operators, address common.Address) bool {
	return slices.ContainsFunc(set.Operators, func(x rpc.OperatorInfo) bool { return x.Address == address })
}

// sequenced says whether a chain takes part.
func (d *Devnet) sequenced(ctx context.Context, chain uint64) (bool, error) {
	if d.layout.alone() {
		st, err := d.reach.status(ctx, d.layout.Members[0].Number)
		if err != nil {
			return false, err
		}
		return slices.ContainsFunc(st.Chains, func(c rpc.ChainStatus) bool { return uint64(c.ChainID) == chain }), nil
	}
	set, err := d.reach.sequencer(1).Operators(ctx)
	if err != nil {
		return false, err
	}
	return slices.Contains(set.Chains, hexutil.Uint64(chain)), nil
}
