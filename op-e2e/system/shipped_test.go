package system

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
)

// TestDevnetHasTheSettingsOfInit compares a devnet with init. Which timeouts differ here depends on the pace.
func TestSystemTestsHaveTheSettingsOfADevnet(t *testing.T) {
	settings := func(c devnet.Config) shipped.Settings {
		sequencer := config.DefaultSharedSequencer()
		if c.Sequencer != nil {
			c.Sequencer(&sequencer)
		}
		c.Sequencer = nil
		return shipped.OfConfig(struct {
			Devnet          devnet.Config
			SharedSequencer config.SharedSequencer
		}{c, sequencer})
	}
	pair := shipped.Pair{Init: settings(devnet.DefaultConfig(nil)), Got: settings(devnetConfig(t, nil))}
	require.Empty(t, shipped.Unlisted(pair, shipped.SystemTests))
}
