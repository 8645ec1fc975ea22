package service

import (
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

const signersEvery = 3 * time.Second

// watchSigners reports the remote signers that are away, also those of idle keys, until the node stops.
func (sh *shared) watchSigners(cfg *config.Config) {
	w := signerWatch{troubles: sh.troubles, log: sh.log}
	for sh.clock.SleepCtx(sh.running, signersEvery) == nil {
		found := map[string]error{}
		for name, key := range cfg.RemoteKeys() {
			if sh.running.Err() != nil {
				return
			}
			found[name] = key.Check()
		}
		if sh.comet != nil {
			found["consensus key"] = sh.comet.CheckSigner()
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
