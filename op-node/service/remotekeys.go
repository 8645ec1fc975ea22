package service

import (
	"context"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const signersEvery = 3 * time.Second

// watchSigners reports the remote signers that are away, also those of idle keys, until ctx ends.
func watchSigners(ctx context.Context, e *env, comet *cometbft.Rotation) {
	w := signerWatch{troubles: e.troubles, log: e.log}
	for e.clock.SleepCtx(ctx, signersEvery) == nil {
		found := map[string]error{}
		for name, key := range e.all.RemoteKeys() {
			if ctx.Err() != nil {
				return
			}
			found[name] = key.Check()
		}
		if comet != nil {
			found["consensus key"] = comet.CheckSigner()
		}
		w.report(found)
	}
}

type signerWatch struct {
	troubles *trouble.Book
	log      log.Logger
	last     map[string]error
}

// report leaves the errors to the log: they name hosts, and the status is public.
func (w *signerWatch) report(found map[string]error) {
	for name := range w.last {
		if found[name] == nil && w.troubles.Report(trouble.Signer, name, "") {
			w.log.Info("Remote signer is back", "key", name)
		}
	}
	for name, err := range found {
		if err != nil {
			w.troubles.Report(trouble.Signer, name, fmt.Sprintf("the remote signer of the %s does not sign: op-node's log says why", name))
			if fmt.Sprint(w.last[name]) != err.Error() {
				w.log.Error("Remote signer does not sign", "key", name, "err", err)
			}
		}
	}
	w.last = found
}
