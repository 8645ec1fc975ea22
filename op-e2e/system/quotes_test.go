package system

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// TestRestartedFollowerKnowsTheBudget: a follower stores no count of the subsidy, and hears it from the operators.
//
// Stage: all
func TestRestartedFollowerKnowsTheBudget(t *testing.T) {
	s := start(t, func(c *devnet.Config) {
		tuned := c.Sequencer
		c.Operators, c.Followers = 2, 1
		c.Sequencer = func(ss *config.SharedSequencer) {
			if tuned != nil {
				tuned(ss)
			}
			ss.RelayBudget = 0.02 // so that it takes many minutes to refill after one remote write
		}
	})
	follower, port := s.Followers()[0], freePort(t)
	w := s.tallyWallet()
	write := w.send(w.settled(), 1, w.add())
	w.succeed(write)
	s.until("the follower to be past that block", func(ctx context.Context) (bool, error) {
		receipt, err := follower.Client(chainA).TransactionReceipt(ctx, write.Hash())
		head, _ := follower.Client(chainA).BlockNumber(ctx)
		return err == nil && head > receipt.BlockNumber.Uint64()+2, nil
	})
	require.NoError(t, s.restartNode(follower, func(c *config.Config) {
		c.Host.MetricsConfig.Enabled, c.Host.MetricsConfig.ListenPort = true, port
	}))
	drawn := regexp.MustCompile(`subsidy_left_ratio\{chain_id="901"\} 0\.`)
	s.until("the follower to know what is spent", func(context.Context) (bool, error) {
		res, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", port))
		if err != nil {
			return false, err
		}
		defer res.Body.Close()
		metrics, err := io.ReadAll(res.Body)
		return drawn.Match(metrics), err
	})
}
