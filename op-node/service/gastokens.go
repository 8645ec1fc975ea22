package service

import (
	"context"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// readGasToken asks a chain's client. While that does not answer, its last answer counts.
func (w *upgradeWatch) readGasToken(ctx context.Context, chain sequence.ChainID, client stake.Caller) {
	ctx, cancel := context.WithTimeout(ctx, upgradesTimeout)
	defer cancel()
	custom, err := stake.HasCustomGasToken(ctx, client)
	if err != nil {
		w.log.Debug("A client does not report its gas token", "chain", chain, "err", err)
		return
	}
	w.gasTokens.Store(chain, &custom)
}

// customGasToken is nil until the chain's client has answered.
func (w *upgradeWatch) customGasToken(chain sequence.ChainID) *bool {
	stored, _ := w.gasTokens.Load(chain)
	custom, _ := stored.(*bool)
	return custom
}
