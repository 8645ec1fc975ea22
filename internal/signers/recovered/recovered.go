// Package recovered remembers the senders of recent transactions.
//
// A remote write is decoded by the gateway, the bundle pool, the check of its bracket, and the session of an unpatched client.
// Recovering its sender each time costs more than running it. A sender depends on nothing but the transaction and its chain, so
// the whole process shares one memory, which holds only what this package has recovered itself.
package recovered

import (
	"errors"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
)

// capacity covers the transactions of several full blocks.
const capacity = 8192

type sender struct {
	chain   *big.Int
	address common.Address
}

// memory has senders by the hash of their transaction.
type memory = *lru.Cache[common.Hash, sender]

// Transactions that only pass by have their own memory, so that a flood of them does not push out those that wait for a slot.
var (
	waiting memory = lru.NewCache[common.Hash, sender](capacity)
	passing memory = lru.NewCache[common.Hash, sender](capacity / 4)
)

// Sender is types.Sender with a chain's latest signer. It never believes a sender that the transaction has been given.
func Sender(chain *big.Int, tx *types.Transaction) (common.Address, error) {
	return find(waiting, chain, tx)
}

// InPassing is Sender for a transaction that will probably not be seen again, or only at once.
func InPassing(chain *big.Int, tx *types.Transaction) (common.Address, error) {
	return find(passing, chain, tx)
}

func find(keep memory, chain *big.Int, tx *types.Transaction) (from common.Address, err error) {
	from, known := lookUp(chain, tx)
	if !known {
		from, err = types.LatestSignerForChainID(chain).Sender(tx)
		if err != nil {
			return common.Address{}, err
		}
	}
	keep.Add(tx.Hash(), sender{chain, from})
	Give(chain, tx, from)
	return from, nil
}

func lookUp(chain *big.Int, tx *types.Transaction) (common.Address, bool) {
	for _, m := range []memory{waiting, passing} {
		if s, ok := m.Peek(tx.Hash()); ok && s.chain.Cmp(chain) == 0 {
			return s.address, true
		}
	}
	return common.Address{}, false
}

// Recall gives a transaction its sender, if that is known.
func Recall(tx *types.Transaction) {
	chain := tx.ChainId()
	if from, known := lookUp(chain, tx); known {
		Give(chain, tx, from)
	}
}

// Give has types.Sender return a sender for this copy of a transaction, unless it has one already. Nothing is checked or remembered.
// A signer that would refuse the transaction for its chain or its type still does, so no verdict depends on what this process has seen.
func Give(chain *big.Int, tx *types.Transaction, from common.Address) {
	_, _ = types.Sender(&given{chain, tx, from}, tx) // the transaction keeps it
}

// given is a types.Signer that does not recover the sender. It stands for the signers of its chain that take the transaction's type.
type given struct {
	chain  *big.Int
	tx     *types.Transaction
	sender common.Address
}

func (s *given) Sender(*types.Transaction) (common.Address, error) { return s.sender, nil }
func (s *given) ChainID() *big.Int                                 { return s.chain }

var blankSignature = make([]byte, crypto.SignatureLength)

func (s *given) Equal(other types.Signer) bool {
	if chain := other.ChainID(); chain == nil || chain.Cmp(s.chain) != 0 {
		return false
	}
	_, _, _, err := other.SignatureValues(s.tx, blankSignature) // the cheap way to ask for the type
	return !errors.Is(err, types.ErrTxTypeNotSupported)
}

func (s *given) SignatureValues(*types.Transaction, []byte) (r, v, w *big.Int, err error) {
	return nil, nil, nil, types.ErrInvalidSig
}

func (s *given) Hash(tx *types.Transaction) common.Hash {
	return types.LatestSignerForChainID(s.chain).Hash(tx)
}
