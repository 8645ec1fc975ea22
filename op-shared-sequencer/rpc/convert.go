package rpc

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// Every bundle that the server receives is converted, so this is not done through JSON.

func toClient(in *BundleArgs) client.BundleArgs {
	out := client.BundleArgs{
		Items: in.Items, ExpirySlot: in.ExpirySlot, MaxSlots: in.MaxSlots, FirstSlot: in.FirstSlot, ReplacementID: in.ReplacementID,
		ReplacementSignature: in.ReplacementSignature, Rebate: in.Rebate, Follows: in.Follows,
	}
	for _, c := range in.Conditions {
		out.Conditions = append(out.Conditions, client.ConditionArgs{
			ChainID: c.ChainID, BlockNumberMin: c.BlockNumberMin, BlockNumberMax: c.BlockNumberMax, TimestampMin: c.TimestampMin,
			TimestampMax: c.TimestampMax, KnownAccounts: convertAccounts[client.KnownAccount](c.KnownAccounts),
		})
	}
	return out
}

func fromClient(in *client.BundleArgs) BundleArgs {
	out := BundleArgs{
		Items: in.Items, ExpirySlot: in.ExpirySlot, MaxSlots: in.MaxSlots, FirstSlot: in.FirstSlot, ReplacementID: in.ReplacementID,
		ReplacementSignature: in.ReplacementSignature, Rebate: in.Rebate, Follows: in.Follows,
	}
	for _, c := range in.Conditions {
		out.Conditions = append(out.Conditions, ConditionArgs{
			ChainID: c.ChainID, BlockNumberMin: c.BlockNumberMin, BlockNumberMax: c.BlockNumberMax, TimestampMin: c.TimestampMin,
			TimestampMax: c.TimestampMax, KnownAccounts: convertAccounts[types.KnownAccount](c.KnownAccounts),
		})
	}
	return out
}

func convertAccounts[To, From client.KnownAccount | types.KnownAccount](in map[common.Address]From) map[common.Address]To {
	if in == nil {
		return nil
	}
	out := make(map[common.Address]To, len(in))
	for address, known := range in {
		out[address] = To(known)
	}
	return out
}
