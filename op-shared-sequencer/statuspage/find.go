package statuspage

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/calltree"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Tracer is a Source that also looks transactions up, with their calls over all chains.
type Tracer interface {
	// Execution ends with ctx. Its errors are shown to anybody.
	Execution(ctx context.Context, hash common.Hash) (*client.Execution, error)
}

// Finder is a Source that knows only the blocks of transactions.
type Finder interface {
	// Transaction returns the block that has a transaction, nil if none has. It ends with ctx.
	Transaction(ctx context.Context, hash common.Hash) (*Place, error)
}

// Place is the block of a transaction.
type Place struct {
	Chain sequence.ChainID
	Block uint64
	Slot  sequence.Slot // zero until the block is sealed
}

// Anybody can have the engines search, so few searches run at a time, and not for long.
const (
	maxSearches = 2
	searchTime  = 6 * time.Second
)

// found is the answer of /api/find: a bundle or an execution, with its transactions.
type found struct {
	Fate         string            `json:"fate,omitempty"` // of a bundle
	Slot         uint64            `json:"slot,omitempty"`
	Transactions []foundTx         `json:"transactions"`
	Execution    *client.Execution `json:"execution,omitempty"`
	Trouble      string            `json:"trouble,omitempty"` // why there is no execution
}

type foundTx struct {
	Hash     common.Hash `json:"hash"`
	Chain    string      `json:"chain"`
	Block    uint64      `json:"block"`
	Reverted bool        `json:"reverted,omitempty"`
}

// find serves /api/find. It knows only what is public: nothing that waits or has failed.
func (p *Page) find(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	var hash common.Hash
	if hash.UnmarshalText([]byte(r.URL.Query().Get("hash"))) != nil {
		http.Error(w, "Invalid hash: expected 0x and 64 hex digits.", http.StatusBadRequest)
		return
	}
	defer p.searches.Add(-1)
	if p.searches.Add(1) > maxSearches {
		http.Error(w, "Too many searches are running: try again.", http.StatusTooManyRequests)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), searchTime)
	defer cancel()
	f, err := p.search(ctx, hash)
	if err != nil {
		p.cfg.Log.Debug("Search of the status page failed", "err", err) // it may name an address
		http.Error(w, "Not found, but not every chain has answered: try again.", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(f)
}

// search returns no transactions if it finds nothing.
func (p *Page) search(ctx context.Context, hash common.Hash) (found, error) {
	f := found{Transactions: []foundTx{}}
	st, err := p.source.Bundle(hash)
	if err == nil && (st.State == bundlepool.Executed || st.State == bundlepool.Safe || st.State == bundlepool.Undone) {
		f.Fate = string(st.State)
		f.Slot = uint64(st.Slot)
		for _, it := range st.Items {
			f.Transactions = append(f.Transactions, foundTx{it.TxHash, it.Chain.String(), it.BlockNumber, it.Status == 0})
		}
		if len(st.Items) > 0 {
			p.trace(ctx, st.Items[0].TxHash, &f)
		}
		if f.Execution != nil && len(f.Execution.Transactions) != len(st.Items) {
			f.Execution = nil // it has several, to which its transactions lead
		}
		return f, nil
	}
	if p.trace(ctx, hash, &f); f.Execution != nil {
		f.Slot = uint64(f.Execution.Slot)
		for _, tx := range f.Execution.Transactions {
			f.Transactions = append(f.Transactions, foundTx{tx.Hash, sequence.ChainID(tx.ChainID).String(), uint64(tx.BlockNumber), !tx.Success})
		}
		return f, nil
	}
	finder, ok := p.source.(Finder)
	if !ok {
		return f, nil
	}
	at, err := finder.Transaction(ctx, hash)
	if at != nil {
		f.Slot = uint64(at.Slot)
		f.Transactions = append(f.Transactions, foundTx{Hash: hash, Chain: at.Chain.String(), Block: at.Block})
	}
	return f, err
}

func (p *Page) trace(ctx context.Context, hash common.Hash, f *found) {
	tracer, ok := p.source.(Tracer)
	if !ok {
		return
	}
	var err error
	if f.Execution, err = tracer.Execution(ctx, hash); err != nil && !errors.Is(err, calltree.ErrUnknown) {
		f.Trouble = err.Error()
	}
}
