package client

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"
)

// claiming is an operator that names a version and a slot.
func claiming(t *testing.T, version int, slot time.Time, slotSeconds int) *Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct{ ID json.RawMessage }
		_ = json.NewDecoder(r.Body).Decode(&call)
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,"result":{"version":"%#x","slot":"%#x","slotSeconds":"%#x"}}`, call.ID, version, slot.Unix(), slotSeconds)
	}))
	t.Cleanup(server.Close)
	c, err := Dial(t.Context(), server.URL)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func TestOneOperatorsWordWeakensNoBundle(t *testing.T) {
	key, now := crypto.ToECDSAUnsafe(common.Hash{1}.Bytes()), time.Now()
	bundle := func() *BundleArgs {
		return &BundleArgs{MaxSlots: new(hexutil.Uint64(2)), Items: []ItemArgs{Unsigned(901, types.NewTx(&types.DynamicFeeTx{ChainID: big.NewInt(901), Gas: 21_000}), KeySigner(key))}}
	}
	b := bundle()
	unmarked, err := claiming(t, 2, now, 1e6).SignBundle(t.Context(), b, MarkOptions{CompareWith: claiming(t, 3, now, 1)})
	require.NoError(t, err)
	require.Empty(t, unmarked)
	require.EqualValues(t, now.Unix()+longestSlot, *b.ExpirySlot)

	_, err = claiming(t, 3, now.Add(24*time.Hour), 1).SignBundle(t.Context(), bundle(), MarkOptions{})
	require.ErrorContains(t, err, "ahead of this machine's clock")
}
