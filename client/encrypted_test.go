package client

import (
	"math/big"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

func TestEncrypt(t *testing.T) {
	sender := crypto.ToECDSAUnsafe(crypto.Keccak256(nil))
	key := &EncryptionKey{Set: common.Hash{1}, Epoch: 3, PublicKey: p256.Base(p256.Int(7)).Bytes(), Slot: 1000, SlotSeconds: 2}
	key.TrustOperator()
	tx, err := types.MustSignNewTx(sender, types.LatestSignerForChainID(big.NewInt(902)), &types.DynamicFeeTx{Gas: 150_000}).MarshalBinary()
	require.NoError(t, err)
	items := []ItemArgs{Transaction(902, tx), RelayStep(901)}
	hash, err := (&BundleArgs{Items: items, ExpirySlot: new(hexutil.Uint64(1048))}).Hash()
	require.NoError(t, err)
	for least, gas := range map[uint64]uint64{0: 1_200_000, 3_000_000: 3_000_000} {
		data, err := key.Encrypt(BundleArgs{Items: items}, sender, least)
		require.NoError(t, err)
		require.NotContains(t, string(data), string(tx))
		e, err := envelope.Decode(data)
		require.NoError(t, err)
		require.Equal(t, envelope.Header{
			Set: key.Set, Epoch: 3, Sender: crypto.PubkeyToAddress(sender.PublicKey), Bundle: hash, Chains: []uint64{901, 902}, Gas: gas, Expiry: 1048,
		}, e.Header)
	}
	unsigned, _ := types.NewTx(&types.DynamicFeeTx{ChainID: big.NewInt(901)}).MarshalBinary()
	for why, args := range map[string]BundleArgs{
		"is not signed":        {Items: []ItemArgs{Transaction(901, unsigned)}},
		"does not touch":       {Items: items, Conditions: []ConditionArgs{{ChainID: new(hexutil.Uint64(1))}}},
		"0 items":              {},
		"needs at least 4":     {Items: items, MaxSlots: new(hexutil.Uint64(3))},
		"no firstSlot":         {Items: items, Follows: &hash},
		"conditions cost 11":   {Items: items, Conditions: make([]ConditionArgs, 11)},
		"signed for chain 902": {Items: []ItemArgs{Transaction(901, tx)}},
		"expected a signed":    {Items: []ItemArgs{Transaction(901, tx[:9])}},
		"has no chainId":       {Items: []ItemArgs{{Tx: tx}}},
		"lower the gas limits": {Items: slices.Repeat(items, 8)},
	} {
		_, err := key.Encrypt(args, sender, 0)
		require.ErrorContains(t, err, why)
	}

	other := *key
	other.Slot++
	require.NoError(t, key.Compare(&other))
	other.PublicKey = p256.Base(p256.Int(8)).Bytes()
	require.ErrorContains(t, key.Compare(&other), "different keys")
}

// atSlot is an operator at protocol version 3, with slots of 2 s.
type atSlot hexutil.Uint64

func (atSlot) Protocol() *Protocol { return &Protocol{Version: 3} }
func (s atSlot) Status() *Status   { return &Status{Slot: hexutil.Uint64(s), SlotSeconds: 2} }

func TestExpiryOfEnvelopes(t *testing.T) {
	const behind = 1000 // any clock
	ahead := uint64(time.Now().Unix()) + mostEarly
	sender := crypto.ToECDSAUnsafe(crypto.Keccak256(nil))
	for name, c := range map[string]struct {
		slot   hexutil.Uint64
		args   BundleArgs
		signed bool
		want   uint64
	}{
		"default":               {behind, BundleArgs{}, false, behind + 48},
		"fewest slots":          {behind, BundleArgs{MaxSlots: new(hexutil.Uint64(4))}, false, behind + 6},
		"given":                 {behind, BundleArgs{ExpirySlot: new(hexutil.Uint64(1234))}, true, 1234},
		"signed":                {hexutil.Uint64(ahead), BundleArgs{}, true, ahead + 48},
		"signed for a late set": {behind, BundleArgs{}, true, behind + 120 + 48},
		"signed with slots":     {behind, BundleArgs{MaxSlots: new(hexutil.Uint64(4))}, true, behind + 6},
	} {
		t.Run(name, func(t *testing.T) {
			c.args.Items = []ItemArgs{RelayStep(901)}
			if c.signed {
				server := rpc.NewServer()
				require.NoError(t, server.RegisterName(Namespace, atSlot(c.slot)))
				node := httptest.NewServer(server)
				defer node.Close()
				operator, err := Dial(t.Context(), node.URL)
				require.NoError(t, err)
				defer operator.Close()
				_, err = operator.SignBundle(t.Context(), &c.args, MarkOptions{})
				require.NoError(t, err)
			}
			key := &EncryptionKey{Epoch: 1, PublicKey: p256.Base(p256.Int(7)).Bytes(), Slot: c.slot, SlotSeconds: 2}
			key.TrustOperator()
			data, err := key.Encrypt(c.args, sender, 0)
			require.NoError(t, err)
			e, err := envelope.Decode(data)
			require.NoError(t, err)
			require.Equal(t, c.want, e.Expiry)
		})
	}
}
