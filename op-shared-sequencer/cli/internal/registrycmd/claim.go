package registrycmd

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

var (
	payToFlag = &cli.StringFlag{Name: toFlag.Name, Usage: "Instead of --payee: where to send the sender's own pay."}
	payeeFlag = &cli.StringFlag{Name: "payee", Usage: "Whom to pay: a bond's holder, an operator without a bond, or the recipient of a fee share.", DefaultText: "the sender"}
)

func claim(r *run) (*plan, error) {
	payee, err := r.addressFlag(payeeFlag, r.from)
	if err != nil {
		return nil, err
	}
	to, err := r.addressFlag(payToFlag, payee)
	if err != nil {
		return nil, err
	}
	if to != payee && payee != r.from {
		return nil, program.UsageError("--%s: only the payee can send its pay elsewhere", payToFlag.Name)
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	pay := r.registry.Claim(payee)
	if to != payee {
		pay = r.registry.ClaimTo(to)
	}
	held := r.holdings()
	shared := largest(held, func(h *stake.Holding) *big.Int { return h.Shared })
	own := largest(slices.DeleteFunc(held, func(h *stake.Holding) bool { return h.Recipient != payee }), func(h *stake.Holding) *big.Int { return h.Kept })
	calls, why := r.distribution(shared)
	// The set has halted. Earlier payments can still be divided, and the wait of those that are held begins when they are forwarded.
	halted := len(shared) > 0 && stake.OlderThanPayment(why)
	if halted {
		if earlier, err := r.distribution(nil); err == nil {
			calls, why = earlier, nil
		}
	}
	if why == nil {
		return planOf(append(forward(calls, own...), pay)...), nil
	}
	if len(own) > 0 {
		return planOf(append(forward(nil, own...), pay)...).then("No distribution was possible: %s.", explain(why)), nil
	}
	// What is owed already does not depend on the set.
	owed, err := r.registry.Owed(r.ctx, payee)
	if err != nil {
		return nil, err
	}
	if owed.Sign() == 0 && halted {
		return planOf(forward(nil, shared...)...).then("Nothing is paid yet: %s.", explain(why)), nil
	}
	if owed.Sign() == 0 {
		return nil, fmt.Errorf("nothing is owed to %s, and no distribution is possible: %w", payee, stake.Explain(why))
	}
	return planOf(pay).then("That was %s. No distribution was possible: %s.", input.FormatEther(owed), explain(why)), nil
}

// distribution returns the calls that divide the pot, or why there are none.
func (r *run) distribution(held []*stake.Holding) ([]transact.Call, error) {
	if r.registry.Second {
		return r.distributionBySource(held)
	}
	pot, err := r.registry.Pot(r.ctx)
	if err != nil {
		return nil, err
	}
	if pot.Sign() == 0 {
		return nil, errEmptyPot
	}
	due, err := r.registry.NextDistribution(r.ctx)
	if err != nil {
		return nil, err
	}
	certified, err := r.standing()
	if err != nil {
		return nil, err
	}
	if int64(certified.Certificate.Statement.Slot) < due.Unix() {
		return nil, fmt.Errorf("the pot of %s waits until %s", input.FormatEther(pot), stake.Date(due))
	}
	calls, err := r.handOvers(certified)
	if err != nil {
		return nil, err
	}
	calls = append(calls, r.registry.Distribute(certified))
	return calls, r.try(calls)
}

// A distribution costs gas whatever it divides, and anybody can be a source of one wei.
const (
	maxSources    = 8
	leastFraction = 100 // of the largest source
)

func negligible(amount, largest *big.Int) bool {
	return new(big.Int).Mul(amount, big.NewInt(leastFraction)).Cmp(largest) < 0
}

var errEmptyPot = errors.New("the pot is empty")

// distributionBySource returns the calls that forward holdings, and divide the largest pots that are due.
func (r *run) distributionBySource(held []*stake.Holding) ([]transact.Call, error) {
	sources, err := r.registry.SourcesAfter(r.ctx, held)
	if len(sources) == 0 {
		return nil, cmp.Or(err, errEmptyPot)
	}
	certified, err := r.standing()
	if err != nil {
		return nil, err
	}
	calls, err := r.handOvers(certified)
	if err != nil {
		return nil, err
	}
	now, _ := stamp.Time(certified.Certificate.Statement.Extension)
	why, chosen := errEmptyPot, 0
	for _, s := range sources {
		if chosen == maxSources || negligible(s.Pot, sources[0].Pot) {
			break
		}
		if now > 0 && int64(now) < s.Due.Unix() {
			why = fmt.Errorf("a pot of %s waits until %s", input.FormatEther(s.Pot), stake.Date(s.Due))
			continue
		}
		more := append(forward(slices.Clone(calls), s.Held), r.registry.DistributeSource(s, certified))
		if why = r.try(more); why == nil {
			calls = more
			chosen++
		}
	}
	if chosen == 0 {
		return nil, why
	}
	return calls, nil
}

// standing returns the newest that the set has certified for this registry.
func (r *run) standing() (*client.CertifiedStanding, error) {
	followed, err := r.followed()
	switch {
	case err != nil:
		return nil, err
	case followed.Address != r.registry.Address:
		return nil, fmt.Errorf("the set follows registry %s, and certifies nothing for this one", followed.Address)
	case followed.Certified == nil:
		return nil, errors.New("the operator has no certified standing yet")
	}
	return followed.Certified, nil
}

// handOvers returns the calls after which the verifier accepts the result of standing.
func (r *run) handOvers(certified *client.CertifiedStanding) (calls []transact.Call, _ error) {
	missing, err := r.registry.HandOvers(r.nodeCtx, r.node, &certified.Certificate)
	if err != nil {
		return nil, fmt.Errorf("the verifier cannot follow the operator's certificate: %w", err)
	}
	for i := range missing {
		calls = append(calls, r.registry.HandOver(&missing[i]))
	}
	return calls, nil
}
