// A program that was written with the release before. If it fails, mend the product and not this file.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/ethereum/go-ethereum/accounts"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rpc"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func expect(ok bool, what string) {
	if !ok {
		log.Fatal("expected ", what)
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	key := must(crypto.ToECDSA(common.FromHex(os.Getenv("PRIVATE_KEY"))))
	sign := func(text string) []byte { return must(crypto.Sign(accounts.TextHash([]byte(text)), key)) }
	c := must(rpc.Dial(ctx, os.Args[1]))
	defer c.Close()

	expect(len(must(c.LeaderSchedule(ctx, 1))) == 1, "a turn")
	_, err := c.BundleStatus(ctx, common.Hash{1})
	var refused *rpc.Error
	expect(errors.As(err, &refused) && refused.Code == rpc.CodeUnknownBundle, "the error for an unknown bundle")

	b := &sequence.Bundle{Expiry: sequence.Slot(must(c.Status(ctx)).Slot) + 40, Terms: &sequence.Terms{ReplacementID: common.Hash{1}}}
	for _, url := range os.Args[2:] {
		chain, raw, err := transfer(ctx, url, key)
		b.Items = append(b.Items, sequence.BundleItem{Chain: sequence.ChainID(chain), Transaction: must(raw, err)})
	}
	empty := sequence.KnownAccount{Address: common.Address{1}, Slots: []sequence.KnownSlot{{}}}
	b.Terms.Conditions = []sequence.Condition{{Chain: b.Items[0].Chain, NumberMin: 1, Accounts: []sequence.KnownAccount{empty}}}
	args := func() rpc.BundleArgs {
		b.Terms.Signature = sign(b.ReplacementText())
		w := rpc.NewBundle(b)
		return rpc.BundleArgs{
			Items: w.Items, ExpirySlot: &w.ExpirySlot, FirstSlot: w.FirstSlot, Conditions: w.Conditions,
			ReplacementID: w.ReplacementID, ReplacementSignature: w.ReplacementSignature,
		}
	}

	b.Terms.First = b.Expiry - 2
	hash := must(c.SendBundle(ctx, args())).BundleHash
	expect(must(c.CancelBundle(ctx, hash, sign(bundlepool.CancelText(hash)))).State == bundlepool.Cancelled, "a cancelled bundle")

	b.Terms.First = 0
	expect(must(c.SimulateBundle(ctx, args())).Success, "a successful simulation")
	hash = must(c.SendBundle(ctx, args())).BundleHash
	expect(hash == b.Hash(), "the same hash as the operator's")
	status := must(c.WaitBundle(ctx, hash))
	expect(status.State == bundlepool.Executed || status.State == bundlepool.Safe, "an executed bundle")
	expect(len(must(c.Bundle(ctx, hash)).Conditions[0].KnownAccounts) == 1, "the bundle as it was sent")
	fmt.Printf("%s executed in slot %d\n", hash, *status.Slot)
}
