package service

import (
	"context"
	"errors"
	"testing"

	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// A harmless line hides no fault that has the same message.
func TestHarmlessWarnings(t *testing.T) {
	out := new(lines)
	l := trouble.Once(SampleLog(log.NewLogger(log.LogfmtHandlerWithLevel(out, log.LevelWarn))))
	head := func(number uint64) {
		l.Warn("L1 head signal indicates a possible L1 re-org", "old_l1_head", eth.L1BlockRef{Number: 10}, "new_l1_head", eth.L1BlockRef{Number: number})
	}
	const ahead = "super authority safe head ahead of local safe head, using local safe"
	l.Warn(ahead, "local_safe", eth.L2BlockRef{})
	head(12)
	l.Warn("virtual node exited with error", "error", context.Canceled)
	l.Warn("failed to publish newly created block", "err", errors.New("validation ignored"))
	l.Warn("Served sharedseq_sendBundle", "err", errors.New("nonce too low"))
	require.Empty(t, out.with("msg="))

	l.New("chain_id", 902).Warn(ahead, "local_safe", eth.L2BlockRef{Number: 3})
	head(11)
	l.Warn("virtual node exited with error", "error", errors.New("disk full"))
	l.Warn("failed to publish newly created block", "err", errors.New("validation failed"))
	require.Len(t, out.with("lvl=warn"), 4)
}
