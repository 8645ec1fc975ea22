package anvil

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/ethereum/go-ethereum/common/math"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/holiman/uint256"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/ethrpc"
)

// Error codes, as anvil has them.
const (
	codeReverted       = 3
	codeTimeout        = 4
	codeDefault        = -32000
	codeRejected       = -32003
	codeInvalidRequest = -32600
	codeNoMethod       = -32601
	codeParse          = -32700
)

// request is one call.
type request struct {
	chain  *network.Chain // nil at the root URL
	method string
	params []json.RawMessage
}

func (r *request) has(i int) bool { return i < len(r.params) && string(r.params[i]) != "null" }

// is says whether a param is that string.
func (r *request) is(i int, text string) bool {
	return r.has(i) && string(r.params[i]) == strconv.Quote(text)
}

func (r *request) namesPending() bool {
	return slices.ContainsFunc(r.params, func(p json.RawMessage) bool { return bytes.Contains(p, []byte(`"pending"`)) })
}

// decode reads the params, of which so many are required. The others keep their values if they are missing.
func (r *request) decode(required int, into ...any) error {
	if len(r.params) > len(into) {
		return ethrpc.Invalid("%s has %d params: expected at most %d", r.method, len(r.params), len(into))
	}
	for i, value := range into {
		if r.has(i) {
			if err := json.Unmarshal(r.params[i], value); err != nil {
				return ethrpc.Invalid("param %d of %s: %v", i+1, r.method, err)
			}
		} else if i < required {
			return ethrpc.Invalid("param %d of %s is missing", i+1, r.method)
		}
	}
	return nil
}

// args are the params for the gateway or op-geth. Every block is final here, but op-geth must not learn that: it would freeze them.
func (r *request) args() []any {
	args := make([]any, len(r.params))
	for i, p := range r.params {
		args[i] = json.RawMessage(bytes.ReplaceAll(p, []byte(`"finalized"`), []byte(`"safe"`)))
	}
	return args
}

// pinLatest replaces the tag latest in a param by the head's number. At the tag the gateway would run a remote call in the open
// block, whose number and time a local call does not see.
func (r *request) pinLatest(i int) {
	var block gethrpc.BlockNumberOrHash
	if !r.has(i) || json.Unmarshal(r.params[i], &block) != nil {
		return
	}
	if number, _ := block.Number(); number == gethrpc.LatestBlockNumber {
		r.params[i] = r.headNumber()
	}
}

func (r *request) headNumber() json.RawMessage {
	return fmt.Appendf(nil, `"%#x"`, r.chain.Head().Number)
}

// quantity is a number of 256 bits: a JSON number, or a string in decimal or hex, with or without leading zeros.
type quantity uint256.Int

func (q *quantity) UnmarshalJSON(data []byte) error {
	text := strings.Trim(string(data), `"`)
	if text == "null" {
		return nil
	}
	n, ok := math.ParseBig256(text)
	if !ok || text == "" || n.Sign() < 0 {
		return fmt.Errorf("%.80s: expected a whole number of at most 256 bits, not below 0", data)
	}
	q.word().SetFromBig(n)
	return nil
}

func (q *quantity) word() *uint256.Int { return (*uint256.Int)(q) }

func (q *quantity) big() *big.Int { return q.word().ToBig() }

// invalid blames the params for an error, which may be nil.
func invalid(err error) error {
	if err == nil {
		return nil
	}
	return ethrpc.Invalid("%v", err)
}

func errorOf(code int, format string, args ...any) error {
	return &gethrpc.JsonError{Code: code, Message: fmt.Sprintf(format, args...)}
}

// answerOf returns an error as users get it.
func answerOf(err error) *gethrpc.JsonError {
	out := &gethrpc.JsonError{Code: codeDefault, Message: err.Error()}
	if coded, ok := errors.AsType[gethrpc.Error](err); ok {
		out.Code = coded.ErrorCode()
	}
	if detailed, ok := errors.AsType[gethrpc.DataError](err); ok {
		out.Data = detailed.ErrorData()
	}
	if out.Code == codeDefault && strings.Contains(out.Message, "insufficient funds") { // op-geth has no code for it
		out.Code = codeRejected
	}
	return out
}

func hasCode(err error, code int) bool { return err != nil && answerOf(err).Code == code }
