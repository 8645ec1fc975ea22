package transact

import (
	"encoding/json"
	"math/big"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/stretchr/testify/require"
)

// The checksum is the one that addChecksum of @eth-optimism/core-utils, a copy of the Transaction Builder's, gives this file.
func TestSafeBatch(t *testing.T) {
	calls := []Call{{What: "pay <a> & b", To: common.Address{0x10}, Value: big.NewInt(1e18)}, {What: "call", To: common.Address{2}, Data: []byte{1, 2}}}
	file, err := json.Marshal(SafeBatch(big.NewInt(10), common.Address{5}, "test", time.Unix(1_800_000_000, 0), calls))
	require.NoError(t, err)
	require.JSONEq(t, `{
		"version": "1.0", "chainId": "10", "createdAt": 1800000000000,
		"meta": {
			"name": "test", "description": "pay <a> & b; call", "createdFromSafeAddress": "0x0500000000000000000000000000000000000000",
			"checksum": "0xc9d7d20a0228ad6822b8adae01ec2c67b207fa6d83dfd2ca59e6d5358bac908d"
		},
		"transactions": [
			{"to": "0x1000000000000000000000000000000000000000", "value": "1000000000000000000", "data": "0x", "contractMethod": null, "contractInputsValues": null},
			{"to": "0x0200000000000000000000000000000000000000", "value": "0", "data": "0x0102", "contractMethod": null, "contractInputsValues": null}
		]
	}`, string(file))
}
