package fork

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// question is about the fork's block, or about an ancestor whose hash is known.
type question struct {
	of     *Block
	method string // in either form, such as eth_getBlockByNumber or eth_getBlockByHash
	args   []any
	block  int // the place of the arg that names the block. For eth_getLogs that is a filter without blocks
}

// byHash is the form that a reorg cannot change.
func (q question) byHash() (method string, args []any) {
	args = slices.Clone(q.args)
	switch {
	case q.method == "eth_getLogs":
		args[q.block] = q.filterWith(map[string]any{"blockHash": q.of.Hash})
	case q.block == 0:
		args[q.block] = q.of.Hash
	default:
		args[q.block] = map[string]any{"blockHash": q.of.Hash} // EIP-1898
	}
	return hashForm(q.method), args
}

func hashForm(method string) string { return strings.Replace(method, "Number", "Hash", 1) }

// byNumber is the form that every provider has.
func (q question) byNumber() (method string, args []any) {
	args = slices.Clone(q.args)
	if q.method == "eth_getLogs" {
		args[q.block] = q.filterWith(map[string]any{"fromBlock": q.of.Number, "toBlock": q.of.Number})
	} else {
		args[q.block] = q.of.Number
	}
	return strings.Replace(q.method, "Hash", "Number", 1), args
}

func (q question) filterWith(blocks map[string]any) map[string]any {
	maps.Copy(blocks, q.args[q.block].(map[string]any))
	return blocks
}

// checks has the methods that are cached, each with what its answer must look like. The answers of others, such as estimates and
// traces, depend on the client too.
var checks = map[string]func(text json.RawMessage, of *Block) error{
	"eth_getBalance":          is[hexutil.U256],
	"eth_getTransactionCount": is[hexutil.Uint64],
	"eth_getCode":             is[hexutil.Bytes],
	"eth_getStorageAt":        is[common.Hash],
	"eth_call":                is[hexutil.Bytes],
	"eth_getBlockByHash":      isBlock,
	"eth_getLogs":             areOfBlock,
	"eth_getBlockReceipts":    areReceiptsOf,
}

func is[T any](text json.RawMessage, _ *Block) error {
	_, err := decode[T](text)
	return err
}

func isBlock(text json.RawMessage, of *Block) error {
	b, err := decode[*Block](text)
	if err != nil {
		return err
	}
	return of.checkIs(b.Number, b.Hash)
}

// isOfBlock checks a log, a transaction or a receipt.
func isOfBlock(text json.RawMessage, of *Block) error {
	item, err := decode[struct {
		BlockNumber hexutil.Uint64
		BlockHash   common.Hash
	}](text)
	if err != nil {
		return err
	}
	return of.checkIs(item.BlockNumber, item.BlockHash)
}

func areOfBlock(text json.RawMessage, of *Block) error {
	all, err := decode[[]json.RawMessage](text)
	for _, item := range all {
		if err := isOfBlock(item, of); err != nil {
			return err
		}
	}
	return err
}

func areReceiptsOf(text json.RawMessage, of *Block) error {
	if all, err := decode[[]json.RawMessage](text); err == nil && len(all) < len(of.Transactions) {
		return fmt.Errorf("it has answered with %d receipts for the %d transactions of block %d", len(all), len(of.Transactions), of.Number)
	}
	return areOfBlock(text, of)
}

// askFor is one try of a question, unless the cache has its answer.
func askFor[T any](o *Origin, q question) (value T, _ error) {
	method, args := q.byHash()
	key, err := keyOf(method, args)
	if err != nil {
		return value, err
	}
	isCached := checks[method] != nil
	if a, known := o.cache.get(key); known && isCached {
		if value, err := valueOf[T](a, q); err == nil || a.Revert != nil { // a damaged entry is asked for again
			return value, err
		}
	}
	a, hasNamedHash, err := o.send(q)
	if err != nil {
		return value, err
	}
	a.Question = key
	value, err = valueOf[T](a, q)
	isWrong := err != nil && a.Revert == nil
	switch {
	case isWrong || !isCached:
	case hasNamedHash:
		o.cache.store(a)
	default: // behind a balancer, another backend may have confirmed the number
		o.cache.remember(a)
	}
	return value, err
}

// valueOf checks and decodes an answer. Its error may be a revert.
func valueOf[T any](a answer, q question) (value T, _ error) {
	if a.Revert != nil {
		return value, revert{a.Revert}
	}
	if check := checks[hashForm(q.method)]; check != nil {
		if err := check(a.Result, q.of); err != nil {
			return value, err
		}
	}
	return decode[T](a.Result)
}

// send names the block by its hash. If the provider lacks that form, it names the number, and then confirms that this is still the block's.
func (o *Origin) send(q question) (_ answer, hasNamedHash bool, _ error) {
	if _, lacksForm := o.byNumber.Load(q.method); !lacksForm {
		a, err := o.answerTo(q.byHash())
		if err == nil || faultOf(err) != unknownForm {
			return a, true, err
		}
	}
	a, err := o.answerTo(q.byNumber())
	if err != nil {
		return answer{}, false, err
	}
	o.byNumber.Store(q.method, true)
	now, err := o.provider.call("eth_getBlockByNumber", q.of.Number, false)
	if err != nil {
		return answer{}, false, err
	}
	return a, false, isBlock(now, q.of)
}

func (o *Origin) answerTo(method string, args []any) (answer, error) {
	result, err := o.provider.call(method, args...)
	if reverted, ok := errors.AsType[revert](err); ok {
		return answer{Revert: reverted.JsonError}, nil
	}
	return answer{Result: result}, err
}
