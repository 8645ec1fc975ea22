package gateway

import (
	"cmp"
	"context"
	"math/big"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/overload"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
)

// maxSent is the number of transactions that Payers remembers: more than a few mempools hold.
const maxSent = 1 << 15

// Payers follows the gateways' transactions into blocks. So it knows which cannot run yet, and gives those who have paid credit
// for their next sends.
type Payers struct {
	credit   *credit.Book
	senders  *lru.Cache[common.Hash, common.Address]
	trying   sync.Map // by hash, a channel that is closed when its trial ends
	baseFees sync.Map // *big.Int by chain
}

// NewPayers knows of no transaction or block.
func NewPayers(book *credit.Book) *Payers {
	return &Payers{credit: book, senders: lru.NewCache[common.Hash, common.Address](maxSent)}
}

// SubblockCommitted implements slots.Listener.
func (p *Payers) SubblockCommitted(c slots.Committed) {
	for _, b := range c.Blocks {
		p.baseFees.Store(b.Chain, b.Header.BaseFee)
	}
	for _, step := range c.Results {
		for _, tx := range step {
			if sender, sent := p.senders.Peek(tx.Hash); sent {
				p.senders.Remove(tx.Hash)
				p.credit.EarnFor(credit.Sends, sender, tx.GasUsed)
			}
		}
	}
}

// awaitCopies returns when no copy of a transaction is being tried, which would make its own trial needless. Call done after that.
func (p *Payers) awaitCopies(ctx context.Context, tx *signed) (done func(), _ error) {
	ours := make(chan struct{})
	for {
		theirs, taken := p.trying.LoadOrStore(tx.Hash(), ours)
		if !taken {
			return func() {
				p.trying.Delete(tx.Hash())
				close(ours)
			}, nil
		}
		resume := overload.Pause(ctx)
		select {
		case <-theirs.(chan struct{}):
		case <-ctx.Done():
		}
		resume()
		if err := cmp.Or(ctx.Err(), overload.Requeue(ctx)); err != nil {
			return nil, err
		}
	}
}

// note remembers a transaction, and says whether it has come before.
func (p *Payers) note(tx *signed) (again bool) {
	again = p.senders.Contains(tx.Hash())
	p.senders.Add(tx.Hash(), tx.from)
	return again
}

// mustWait says that a transaction cannot run until the base fee falls.
func (p *Payers) mustWait(chain sequence.ChainID, tx *signed) bool {
	known, _ := p.baseFees.Load(chain)
	baseFee, _ := known.(*big.Int)
	return baseFee != nil && tx.GasFeeCapIntCmp(baseFee) < 0
}
