package registrycmd

import (
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/transact"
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
	calls, why := r.distribution()
	if why == nil {
		return planOf(append(calls, pay)...), nil
	}
	// What is owed already does not depend on the set.
	owed, err := r.registry.Owed(r.ctx, payee)
	if err != nil {
		return nil, err
	}
	if owed.Sign() == 0 {
		return nil, fmt.Errorf("nothing is owed to %s, and no distribution is possible: %w", payee, stake.Explain(why))
	}
	return planOf(pay).then("That was %s. No distribution was possible: %s.", input.FormatEther(owed), explain(why)), nil
}

// distribution returns the calls that divide the pot, or why there are none.
func (r *run) distribution() ([]transact.Call, error) {
	pot, err := r.registry.Pot(r.ctx)
	if err != nil {
		return nil, err
	}
	if pot.Sign() == 0 {
		return nil, errors.New("the pot is empty")
	}
	if r.registry.Second {
		return r.distributionBySource()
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

// distributionBySource returns the calls that divide the largest pots that are due.
func (r *run) distributionBySource() ([]transact.Call, error) {
	sources, err := r.registry.Sources(r.ctx)
	if err != nil {
		return nil, err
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
	why, chosen := errors.New("the pot is empty"), 0
	for _, s := range sources {
		if chosen == maxSources || new(big.Int).Mul(s.Pot, big.NewInt(leastFraction)).Cmp(sources[0].Pot) < 0 {
			break
		}
		if now > 0 && int64(now) < s.Due.Unix() {
			why = fmt.Errorf("a pot of %s waits until %s", input.FormatEther(s.Pot), stake.Date(s.Due))
			continue
		}
		more := append(slices.Clone(calls), r.registry.DistributeSource(s, certified))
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
