package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/lru"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// A transaction that has shown no remote call must wait as long as it would in a mempool, and no bundle lives that long. The
// mempool is no place for it either: behind a gap nobody knows what it will call, and there it would run alone. So the gateway
// that has taken it sends it again, in a new bundle, before the last one expires.

// These are in seconds.
const (
	// mempoolLifetime is op-geth's and op-reth's default for a transaction behind a gap.
	mempoolLifetime = 3 * 3600
	// renewedLifetime is that of each bundle. Other operators take at most 600, counted from a slot that may be older than ours.
	renewedLifetime = 540
	// renewalLead is how long before its expiry a bundle is renewed, and so how long this node may be down.
	renewalLead = 300
)

// maxRenewals is how many of a chain's transactions are renewed. Beyond that the oldest expires. A mempool queues 1,024.
const maxRenewals = 4096

// renewal is a transaction that this gateway keeps at the sequencer.
type renewal struct {
	Tx     common.Hash   `json:"tx"`
	Expiry sequence.Slot `json:"expiry"` // of its newest bundle
	Until  sequence.Slot `json:"until"`  // when a mempool would drop it
}

// renewals are those of one chain. They outlast a restart, as a mempool's journal does.
type renewals struct {
	byTx *lru.Cache[common.Hash, renewal]
	file string // "": they are not stored

	saving sync.Mutex
	saved  []renewal
}

// loadRenewals also returns a usable list with its error.
func loadRenewals(dir string, chain sequence.ChainID) (*renewals, error) {
	r := &renewals{byTx: lru.NewCache[common.Hash, renewal](maxRenewals)}
	if dir == "" {
		return r, nil
	}
	r.file = filepath.Join(dir, fmt.Sprintf("renewals-%s.json", chain))
	data, err := os.ReadFile(r.file)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	} else if err != nil {
		return r, err
	}
	if err := json.Unmarshal(data, &r.saved); err != nil {
		return r, fmt.Errorf("reading %s: %w", r.file, err)
	}
	for _, each := range r.saved {
		r.byTx.Add(each.Tx, each)
	}
	return r, nil
}

// all returns them, the oldest first.
func (r *renewals) all() (out []renewal) {
	for _, tx := range r.byTx.Keys() {
		if each, ok := r.byTx.Peek(tx); ok {
			out = append(out, each)
		}
	}
	return out
}

func (r *renewals) save() error {
	r.saving.Lock()
	defer r.saving.Unlock()
	all := r.all()
	if r.file == "" || slices.Equal(all, r.saved) {
		return nil
	}
	data, err := json.Marshal(all)
	if err != nil {
		return err
	}
	r.saved = all // also after a failure, which is then reported once for each change
	return durable.Replace(durable.OS{}, r.file, data)
}

// renewWaiting makes one round over the transactions that this gateway keeps at the sequencer.
func (s *server) renewWaiting() {
	now := s.Pool.Earliest()
	for _, r := range s.renewals.all() {
		w := s.Pool.WalletTxByHash(s.chain.ID, r.Tx)
		switch {
		case w == nil || w.State != bundlepool.Pending: // one that has expired stays so, as its sender may have heard of that
			s.renewals.byTx.Remove(r.Tx)
		case w.Measure.Bracketed(), r.Expiry >= r.Until:
			s.renewals.byTx.Remove(r.Tx)
		case r.Expiry <= now+renewalLead:
			r.Expiry = min(now+renewedLifetime, r.Until)
			s.renew(w, r)
		}
	}
	s.saveRenewals()
}

// renew sends a transaction's next bundle. After a refusal the next round tries again.
func (s *server) renew(w *bundlepool.WalletTx, r renewal) {
	raw, _ := w.Tx.MarshalBinary() // it has been decoded
	b := bundlepool.WalletTxBundle(s.chain.ID, raw, r.Expiry)
	if _, err := s.Sequencer.SendMeasured(b, w.Measure); err != nil {
		s.Log.Debug("A waiting transaction is not renewed", "chain", s.chain.ID, "tx", r.Tx, "err", err)
		return
	}
	s.renewals.byTx.Add(r.Tx, r)
	if u, ok := s.unmeasured.Peek(r.Tx); ok {
		u.bundle = b
	}
}

func (s *server) saveRenewals() {
	if err := s.renewals.save(); err != nil {
		s.Log.Warn("Waiting transactions are not stored, and would expire early after a restart", "chain", s.chain.ID, "err", err)
	}
}
