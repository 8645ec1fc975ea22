package stock

import (
	"fmt"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/txpool"
	"github.com/ethereum/go-ethereum/core/types"
)

// held marks a conditional transaction, which the mirror holds beside the client's. One of the client's with the same
// nonce always replaces it.
type held struct {
	roots   map[common.Address]common.Hash // of storage, that its condition requires
	rootsAt common.Hash                    // the last block after which they were right; under the mirror's lock
}

const (
	maxHeld   = 1024
	heldFor   = 10 * time.Minute // so that nonce gaps and low fees do not use up maxHeld
	priceBump = 10               // percent, for a replacement
)

// hold adds a conditional transaction.
func (m *mirror) hold(tx *types.Transaction, h *held) error {
	from, err := types.Sender(m.signer, tx)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch old := m.bySender[from][tx.Nonce()]; {
	case old == nil:
		if len(m.held) >= maxHeld {
			return fmt.Errorf("%d conditional transactions are waiting: try again later", maxHeld)
		}
	case old.held == nil:
		return fmt.Errorf("transaction %s has nonce %d and no condition: replace it with eth_sendRawTransaction", old.tx.Hash(), tx.Nonce())
	case old.tx.Rejected():
		m.remove(old)
	case old.tx.Hash() == tx.Hash():
		return txpool.ErrAlreadyKnown
	case !outbids(tx.GasFeeCap(), old.tx.GasFeeCap()) || !outbids(tx.GasTipCap(), old.tx.GasTipCap()):
		return txpool.ErrReplaceUnderpriced
	default:
		m.remove(old)
	}
	m.insert(&mirrored{tx: tx, from: from, held: h})
	return nil
}

func outbids(price, old *big.Int) bool {
	least := new(big.Int).Mul(old, big.NewInt(100+priceBump))
	return price.Cmp(old) > 0 && price.Cmp(least.Div(least, big.NewInt(100))) >= 0
}

// dropHeld removes the conditional transactions that have failed or expired. It needs the lock.
func (m *mirror) dropHeld() {
	for t := range m.held {
		if t.tx.Rejected() || time.Since(t.tx.Time()) > heldFor {
			m.remove(t)
		}
	}
}

// waits says whether storage roots remain to be checked at the head. It needs the mirror's lock.
func (h *held) waits(head *types.Header) bool {
	return h != nil && len(h.roots) > 0 && h.rootsAt != head.Hash()
}

// unchecked returns the head, and the transactions that wait for a check there.
func (m *mirror) unchecked() (head common.Hash, waiting []*mirrored) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for t := range m.held {
		if t.held.waits(m.head) {
			waiting = append(waiting, t)
		}
	}
	return m.head.Hash(), waiting
}

// checked notes that a transaction's storage roots are right after a block.
func (m *mirror) checked(t *mirrored, block common.Hash) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t.held.rootsAt = block
}
