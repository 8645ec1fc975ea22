package fork

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
)

// Place is a block up to the fork.
type Place struct {
	Number uint64
	// recent is nil for a block that is taken by its number.
	recent *Block
}

// Earliest is the place of that tag. Its number is up to the provider, which may have pruned the first blocks.
var Earliest = new(Place)

// BlockAt returns the place of a number up to the fork's.
func (o *Origin) BlockAt(number uint64) (*Place, error) {
	b, err := o.recent(number)
	return &Place{number, b}, err
}

// FindBlock returns nil for a hash that is unknown, later than the fork, or of another branch.
func (o *Origin) FindBlock(hash common.Hash) (*Place, error) {
	var found struct{ Number *hexutil.Uint64 }
	if err := o.mayFind(&found, "eth_getBlockByHash", hash, false); err != nil {
		return nil, err
	}
	if found.Number != nil && *found.Number > o.Block.Number {
		return nil, nil
	}
	return o.locate(found.Number, func(b *Block) bool { return b.Hash == hash })
}

// FindTransaction returns nil for one that is unknown, waits, is later than the fork, or is only in another branch.
func (o *Origin) FindTransaction(hash common.Hash) (*Place, error) {
	var found struct{ BlockNumber *hexutil.Uint64 }
	if err := o.mayFind(&found, "eth_getTransactionByHash", hash); err != nil {
		return nil, err
	}
	return o.locate(found.BlockNumber, func(b *Block) bool { return slices.Contains(b.Transactions, transactionHash(hash)) })
}

// mayFind leaves a result as it is for null.
func (o *Origin) mayFind(result any, method string, args ...any) error {
	return o.persist(method, func() error {
		text, err := o.provider.call(method, args...)
		if err != nil {
			return err
		}
		return json.Unmarshal(text, result)
	})
}

// locate believes the number that the provider has claimed, which may be nil, only of an old block. It may lack a recent one, or have another.
func (o *Origin) locate(claimed *hexutil.Uint64, has func(*Block) bool) (*Place, error) {
	if claimed != nil && *claimed <= o.Block.Number {
		place, err := o.BlockAt(uint64(*claimed))
		if err != nil || place.recent == nil {
			return place, err
		}
	}
	b, err := o.findRecent(has)
	if b == nil {
		return nil, err
	}
	return &Place{uint64(b.Number), b}, nil
}

// AskOfBlock passes on a request whose param of that index names a block. Its error is a revert, as the origin has sent it, or a *Failure.
func (o *Origin) AskOfBlock(at *Place, method string, params []any, block int) (result json.RawMessage, _ error) {
	err := o.persist(method, func() (err error) {
		switch {
		case at == Earliest:
			result, err = lookUp[json.RawMessage](o.provider, method, params...)
		case at.recent == nil:
			result, err = o.askOfOld(at.Number, method, params)
		default:
			result, err = askFor[json.RawMessage](o, question{of: at.recent, method: method, args: params, block: block})
		}
		if errors.Is(err, errNull) && strings.HasSuffix(method, "AndIndex") { // the block exists, but that entry need not
			result, err = json.RawMessage("null"), nil
		}
		return err
	})
	return result, err
}

// askOfOld is one try, which is never cached.
func (o *Origin) askOfOld(number uint64, method string, params []any) (json.RawMessage, error) {
	result, err := lookUp[json.RawMessage](o.provider, method, params...)
	if check := checks[hashForm(method)]; err == nil && check != nil {
		err = check(result, &Block{Number: hexutil.Uint64(number)})
	}
	return result, err
}

// AskOfTransaction passes on a request that names a transaction of that place. Its error is a *Failure.
func (o *Origin) AskOfTransaction(at *Place, method string, params []any) (result json.RawMessage, _ error) {
	err := o.persist(method, func() (err error) {
		result, err = lookUp[json.RawMessage](o.provider, method, params...)
		if err != nil || at.recent == nil || !slices.Contains(withBlockHash, method) {
			return err
		}
		return isOfBlock(result, at.recent)
	})
	return result, err
}

// withBlockHash are the methods whose answer says in which block a transaction is.
var withBlockHash = []string{"eth_getTransactionByHash", "eth_getTransactionReceipt"}
