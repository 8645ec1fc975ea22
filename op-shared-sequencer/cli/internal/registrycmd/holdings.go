package registrycmd

import (
	"bytes"
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
)

// holdings returns the payments that wait at fee shares. What the distributor has can be claimed without them.
func (r *run) holdings() (held []*stake.Holding) {
	if !r.registry.Second {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.ctx, r.c.Duration(timeoutFlag.Name)/4)
	defer cancel()
	shares, err := r.sharesCode()
	if err == nil {
		held, err = stake.Contract{L1: r.l1, Address: shares.Address()}.Holdings(ctx)
	}
	if err != nil {
		fmt.Fprintf(r.Err, "warning: not all fee shares were read, so they may hold more: %s\n", explain(err))
	}
	return held
}

// largest returns the holdings that are worth their gas to whoever gets one part of them. By the whole, a stranger could
// hide them behind ether that it pays itself.
func largest(held []*stake.Holding, part func(*stake.Holding) *big.Int) (chosen []*stake.Holding) {
	sorted := slices.SortedStableFunc(slices.Values(held), func(a, b *stake.Holding) int { return part(b).Cmp(part(a)) })
	for _, h := range sorted[:min(len(sorted), maxSources)] {
		if part(h).Sign() > 0 && !negligible(part(h), part(sorted[0])) {
			chosen = append(chosen, h)
		}
	}
	return chosen
}

// forward adds the calls that forward holdings, unless they are there. It skips nil.
func forward(calls []transact.Call, held ...*stake.Holding) []transact.Call {
	for _, h := range held {
		if h == nil {
			continue
		}
		call := h.Forward()
		if !slices.ContainsFunc(calls, func(c transact.Call) bool { return c.To == call.To && bytes.Equal(c.Data, call.Data) }) {
			calls = append(calls, call)
		}
	}
	return calls
}
