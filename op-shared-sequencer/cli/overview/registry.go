package overview

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/funds"
)

// registry returns nil if the set has none.
func (t *Taker) registry(ctx context.Context) (*client.Registry, error) {
	s, ok := t.Sequencer.(interface {
		Registry(context.Context) (*client.Registry, error)
	})
	if !ok {
		return nil, nil
	}
	r, err := s.Registry(ctx)
	if client.TooOld(err) {
		return nil, nil
	}
	if err != nil || r.Address == (common.Address{}) {
		return nil, unlessAlone(err)
	}
	r.Certified = nil
	return r, nil
}

func writeRegistry(b *strings.Builder, r *client.Registry, s Style) {
	fmt.Fprintf(b, "\nregistry  %s, %d of %d finalized entries applied\n", r.Address, r.Entries, max(r.Entries, r.Final))
	for _, seat := range r.Seats {
		if seat.Waits != "" {
			fmt.Fprintf(b, "  %s has power %d, and is due %d: %s\n", seat.Name, seat.Power, seat.Bonded, seat.Waits)
		}
	}
	if r.Funds == nil {
		fmt.Fprintln(b, styled(s.Faint, "this operator has not read the bonds from L1 yet"))
		return
	}
	read := time.Unix(int64(r.Funds.ReadAt), 0).UTC().Format(time.DateTime)
	fmt.Fprintf(b, "pot       %s %s\n", funds.Ether(r.Funds.Pot), styled(s.Faint, "(read from L1 at "+read+" UTC)"))
	funds.WriteAccounts(b, r.Funds.Accounts)
}
