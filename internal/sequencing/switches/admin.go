package switches

import (
	"context"
	"errors"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-node/rollup/driver"
	"github.com/ethereum-optimism/optimism/op-node/rollup/sequencing"
)

// Administration connects one chain's node to the store, whichever sequencer it has. It sees only calls by RPC:
// op-supernode also stops a driver, before each rewind.
type Administration struct {
	Store *Store
	Chain uint64
	Log   log.Logger

	calls sync.Mutex // so that the store and the driver see them in one order
}

// Settings adds the stored switches to the flags. Whichever of the two stops a chain wins.
func (a *Administration) Settings(cfg driver.Config) driver.Config {
	stored := a.Store.chain(a.Chain)
	if stored.Stopped && cfg.SequencerEnabled {
		a.Log.Warn("Chain stays stopped until admin_startSequencer", "chain", a.Chain)
	}
	cfg.SequencerStopped = cfg.SequencerStopped || stored.Stopped
	cfg.RecoverMode = cfg.RecoverMode || stored.Recover
	return cfg
}

// API returns the methods of the namespace admin that switch something.
func (a *Administration) API(d *driver.Driver) any { return &adminAPI{a, d} }

// switchable is the part of a driver that those call.
type switchable interface {
	StartSequencer(ctx context.Context, head common.Hash) error
	StopSequencer(context.Context) (common.Hash, error)
	SetRecoverMode(ctx context.Context, on bool) error
}

type adminAPI struct {
	of     *Administration
	driver switchable
}

func (a *adminAPI) store(apply func(*chain)) error { return a.of.Store.change(a.of.Chain, apply) }

// StopSequencer also stores a stop that has timed out, or that a flag had made already.
func (a *adminAPI) StopSequencer(ctx context.Context) (common.Hash, error) {
	a.of.calls.Lock()
	defer a.of.calls.Unlock()
	head, err := a.driver.StopSequencer(ctx)
	if errors.Is(err, sequencing.ErrSequencerNotEnabled) {
		return head, err
	}
	return head, errors.Join(err, a.store(func(c *chain) { c.Stopped = true }))
}

// StartSequencer also stores a start that was made already, so that it can be repeated after a failed write.
func (a *adminAPI) StartSequencer(ctx context.Context, head common.Hash) error {
	a.of.calls.Lock()
	defer a.of.calls.Unlock()
	err := a.driver.StartSequencer(ctx, head)
	if err != nil && !errors.Is(err, sequencing.ErrSequencerAlreadyStarted) {
		return err
	}
	return errors.Join(err, a.store(func(c *chain) { c.Stopped = false }))
}

// SetRecoverMode has blocks built without users' transactions.
func (a *adminAPI) SetRecoverMode(ctx context.Context, on bool) error {
	a.of.calls.Lock()
	defer a.of.calls.Unlock()
	if err := a.driver.SetRecoverMode(ctx, on); err != nil {
		return err
	}
	return a.store(func(c *chain) { c.Recover = on })
}
