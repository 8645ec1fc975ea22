// Package documented compares op-geths with the one that op-node/README.md starts, in tests: who
// tries something on a devnet finds the same on a chain of their own.
package documented

import (
	"testing"

	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/node"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// Settings are all that flags of op-geth set.
type Settings struct {
	Eth  ethconfig.Config
	Node node.Config
}

// Geth builds the patched op-geth.
func Geth(t testing.TB) string {
	t.Helper()
	return systemtest.Program(t, "op-geth")
}

// Read has op-geth say what it makes of its arguments.
func Read(t testing.TB, bin string, args []string) *Settings {
	t.Helper()
	s := new(Settings)
	s.Eth, s.Node = shipped.DumpGeth(t, bin, shipped.Command{Args: args})
	return s
}

// Args are those of the first op-geth that the manual starts.
func Args(t testing.TB) []string {
	t.Helper()
	return shipped.Manual(t, "op-geth").Args
}

// Check fails the test if an op-geth offers fewer namespaces than the manual's, or differs from it
// in a setting in which a devnet's may not.
func Check(t testing.TB, manual, got *Settings) {
	t.Helper()
	require.Subset(t, got.Node.HTTPModules, manual.Node.HTTPModules, "namespaces")
	require.ElementsMatch(t, got.Node.HTTPModules, got.Node.WSModules, "HTTP and WebSocket serve the same")
	pair := shipped.Pair{Init: shipped.OfGeth(manual.Eth, manual.Node), Got: shipped.OfGeth(got.Eth, got.Node)}
	require.Empty(t, shipped.Unlisted(pair, shipped.ByHand, shipped.DevnetGeth, shipped.EmbeddedGeth))
}
