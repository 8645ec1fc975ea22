package stock

import (
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/miner"
)

// maxSenders covers the transactions of several full blocks.
const maxSenders = 8192

// senders remembers who signed the transactions that were read ahead. A bundle's come to a session as bytes, and
// recovering a sender again would cost the slot more than running a transfer.
type senders struct {
	signer types.Signer
	byHash *lru.Cache[common.Hash, common.Address]
}

func newSenders(signer types.Signer) senders {
	return senders{signer, lru.NewCache[common.Hash, common.Address](maxSenders)}
}

func (s senders) remember(txs []*types.Transaction) {
	for _, tx := range txs {
		if from, err := types.Sender(s.signer, tx); err == nil && !miner.IsProbe(tx) { // nobody has signed a probe
			s.byHash.Add(tx.Hash(), from)
		}
	}
}

func (s senders) recall(tx *types.Transaction) {
	if from, ok := s.byHash.Peek(tx.Hash()); ok {
		_, _ = types.Sender(&knownSender{s.signer.ChainID(), from}, tx) // the transaction keeps it
	}
}

// knownSender is a types.Signer that does not recover the sender. It stands for all signers of its chain.
type knownSender struct {
	chain  *big.Int
	sender common.Address
}

func (s *knownSender) Sender(*types.Transaction) (common.Address, error) { return s.sender, nil }
func (s *knownSender) ChainID() *big.Int                                 { return s.chain }

func (s *knownSender) Equal(other types.Signer) bool {
	chain := other.ChainID()
	return chain != nil && chain.Cmp(s.chain) == 0
}

func (s *knownSender) SignatureValues(*types.Transaction, []byte) (r, v, w *big.Int, err error) {
	return nil, nil, nil, types.ErrInvalidSig
}

func (s *knownSender) Hash(tx *types.Transaction) common.Hash {
	return types.LatestSignerForChainID(s.chain).Hash(tx)
}
