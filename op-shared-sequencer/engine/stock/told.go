package stock

import (
	"bytes"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
)

// told is a transaction as the client tells of it. The client has recovered the sender, which costs more than running a
// transfer, so it is taken from there. The client judges each block, and would not make ours with a wrong sender.
type told struct{ *types.Transaction }

func (t *told) UnmarshalJSON(text []byte) error {
	t.Transaction = new(types.Transaction)
	if err := t.Transaction.UnmarshalJSON(text); err != nil {
		return err
	}
	// A search saves parsing all of it again. Values are hex, and no inner object has this member.
	_, rest, _ := bytes.Cut(text, []byte(`"from":"`))
	hex, _, _ := bytes.Cut(rest, []byte(`"`))
	var from common.Address
	if len(hex) > 0 && from.UnmarshalText(hex) == nil {
		_, _ = types.Sender(&knownSender{t.ChainId(), from}, t.Transaction) // the transaction keeps it
	}
	return nil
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
