package engine_test

import (
	"fmt"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// Receipts that a client has pruned are not those of an empty block, however it answers.
func TestPrunedReceipts(t *testing.T) {
	t.Parallel()
	header := func(root common.Hash) string { return fmt.Sprintf(`{"receiptsRoot":%q}`, root) }
	full := header(common.Hash{7})
	for name, tt := range map[string]struct {
		receipts, block string
		code            int
		want            error
	}{
		"empty list":    {receipts: "[]", block: full, want: engine.ErrPruned},
		"null":          {receipts: "null", block: full, want: engine.ErrPruned},
		"error":         {receipts: "pruned history unavailable", code: 4444, want: engine.ErrPruned},
		"unknown block": {receipts: "null", block: "null", want: engine.ErrNotFound},
		"empty block":   {receipts: "[]", block: header(types.EmptyReceiptsHash)},
		"genesis":       {receipts: "null", block: header(types.EmptyReceiptsHash)},
	} {
		got, err := newFake(t, func(method string) (string, int) {
			switch method {
			case "eth_getBlockReceipts":
				return tt.receipts, tt.code
			case "eth_getBlockByHash":
				return tt.block, 0
			}
			return dialled(method)
		}).dial(t).Receipts(ctxFor(t), common.Hash{1})
		require.ErrorIs(t, err, tt.want, name)
		require.Empty(t, got, name)
		if tt.block == "null" {
			require.NotErrorIs(t, err, engine.ErrPruned)
		}
	}
}
