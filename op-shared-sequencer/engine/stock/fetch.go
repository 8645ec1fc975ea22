package stock

import (
	"context"
	"maps"
	"slices"

	"github.com/ethereum/go-ethereum/common"
)

// fetch reads what was missing into the cache.
func (s *scout) fetch(ctx context.Context) error {
	wanted := readsAt(s.layer.ask())
	wanted.slots(slices.Collect(maps.Keys(s.slots)), func(at slot, v common.Hash) { learn(s.layer, at, v, slotsOf) })
	wanted.survey(slices.Collect(maps.Keys(s.accounts)), func(addr common.Address, found *surveyed) { s.complete(wanted, addr, found) })
	clear(s.accounts)
	clear(s.slots)
	return wanted.read(ctx, s.rpc)
}

// complete asks for what a survey has not found out of an account.
func (s *scout) complete(wanted *reads, addr common.Address, found *surveyed) {
	if found != nil && found.codeHash == (common.Hash{}) {
		learn(s.layer, addr, nil, accountsOf)
		return
	}
	got := new(answer)
	keep := func() error {
		a, err := got.account(addr, s.codes)
		if err == nil {
			learn(s.layer, addr, a, accountsOf)
		}
		return err
	}
	if found == nil {
		wanted.need(keep, got.calls(addr, wanted.at)...)
	} else {
		wanted.need(keep, got.rest(addr, wanted.at, *found, s.codes)...)
	}
}
