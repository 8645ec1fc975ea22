package transact

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
)

type object = map[string]any

// SafeBatch returns the JSON value of a file that Safe's Transaction Builder imports. The Safe runs all calls or none.
func SafeBatch(chain *big.Int, safe common.Address, name string, now time.Time, calls []Call) any {
	var steps []string
	transactions := []any{}
	for _, call := range calls {
		steps = append(steps, call.What)
		transactions = append(transactions, object{
			"to": call.To.Hex(), "value": cmp.Or(call.Value, new(big.Int)).String(), "data": hexutil.Encode(call.Data),
			"contractMethod": nil, "contractInputsValues": nil,
		})
	}
	meta := object{"name": nil, "description": strings.Join(steps, "; "), "createdFromSafeAddress": safe.Hex()}
	batch := object{"version": "1.0", "chainId": chain.String(), "createdAt": now.UnixMilli(), "meta": meta, "transactions": transactions}
	meta["checksum"] = checksum(batch) // it leaves out the name, which users may change
	meta["name"] = name
	return batch
}

// checksum is what the Transaction Builder compares, to warn of a file that was edited.
func checksum(batch object) common.Hash { return crypto.Keccak256Hash(canonical(nil, batch)) }

// canonical writes an object as the list of its sorted keys, then each value with a comma after it.
func canonical(out []byte, value any) []byte {
	switch v := value.(type) {
	case object:
		keys := slices.Sorted(maps.Keys(v))
		out = canonical(append(out, '{'), keys)
		for _, key := range keys {
			out = append(canonical(out, v[key]), ',')
		}
		return append(out, '}')
	case []any:
		items := make([][]byte, len(v))
		for i := range v {
			items[i] = canonical(nil, v[i])
		}
		return slices.Concat(out, []byte("["), bytes.Join(items, []byte(",")), []byte("]"))
	}
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false) // as in JavaScript
	_ = e.Encode(value)    // strings and numbers always encode
	return append(out, bytes.TrimSpace(text.Bytes())...)
}
