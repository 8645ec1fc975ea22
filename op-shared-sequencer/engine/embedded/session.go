package embedded

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/atonce"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/local"
)

// session is a block under construction.
type session struct {
	*local.Session
	atonce.Includer[engine.TxResult]
}

// host is the engine of one session.
type host struct {
	*direct
	batches atonce.Func[engine.TxResult]
}

func (h *host) ServeBatches(f atonce.Func[engine.TxResult]) { h.batches = f }
