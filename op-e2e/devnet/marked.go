package devnet

import (
	"context"
	"fmt"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// SignMarked is Sign as a user of the Go client does it: with marks.
func (b *Bundle) SignMarked(ctx context.Context, operator *client.Client) (client.BundleArgs, error) {
	plain, _, err := b.Sign(ctx)
	if err != nil {
		return client.BundleArgs{}, err
	}
	args := client.BundleArgs{Items: plain.Items, Follows: plain.Follows, FirstSlot: plain.FirstSlot, ExpirySlot: plain.ExpirySlot, MaxSlots: plain.MaxSlots}
	for i, it := range b.items {
		if it.relay {
			continue
		}
		tx := new(types.Transaction)
		if err := tx.UnmarshalBinary(plain.Items[i].Tx); err != nil {
			return args, fmt.Errorf("item %d: %w", i, err)
		}
		args.Items[i] = client.Unsigned(it.tx.Chain, tx, client.KeySigner(it.from.Key))
		args.Items[i].Sync = it.sync
	}
	_, err = operator.SignBundle(ctx, &args, client.MarkOptions{})
	return args, err
}
