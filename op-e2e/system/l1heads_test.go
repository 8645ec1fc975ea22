package system

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// One of two operators hears of L1's heads several blocks after the other. It still votes for the other's origins.
//
// Stage: all
func TestOperatorPollsL1Rarely(t *testing.T) {
	var nodes, refusals atomic.Int64
	s := start(t, func(c *devnet.Config) {
		c.Operators, c.NoBatcher = 2, true
		c.Node = func(node *config.Config) {
			if nodes.Add(1) == 1 {
				node.Host.L1HTTPPollInterval = 12 * c.L1Poll
			}
		}
		c.OperatorOptions = func(_ int, o *service.Options) {
			o.Consensus = func(cfg *cometbft.Config) {
				cfg.OnRejected = func(_ rotation.Turn, _ string, err error) {
					if strings.Contains(err.Error(), "L1 origin") {
						refusals.Add(1)
					}
				}
			}
		}
	})
	s.awaitPresent()
	last := s.L1().Head().Number.Uint64() + 6
	refusals.Store(0) // a leader waits for no confirmations before it has heard of a first head
	s.until("the origins to advance", func(context.Context) (bool, error) { return s.heads()[chainA].Origin.Number >= last, nil })
	require.Zero(t, refusals.Load())
}
