// Package documented compares op-geths with the one that op-node/README.md starts, in tests: who
// tries something on a devnet finds the same on a chain of their own.
package documented

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/eth/ethconfig"
	"github.com/ethereum/go-ethereum/node"
	"github.com/naoina/toml"
	"github.com/stretchr/testify/require"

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
	cmd := exec.Command(bin, append(slices.Clone(args), "dumpconfig")...)
	cmd.Dir = t.TempDir()
	var out, log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &log
	require.NoError(t, cmd.Run(), "%s", &log)
	same := func(_ reflect.Type, name string) string { return name }
	format := toml.Config{NormFieldName: same, FieldToKey: same, MissingField: func(reflect.Type, string) error { return nil }}
	s := new(Settings)
	require.NoError(t, format.NewDecoder(&out).Decode(s))
	return s
}

var (
	start    = regexp.MustCompile(`(?m)^bin/op-geth ((?:.*\\\n)+.*)$`)
	newLines = strings.NewReplacer("\\\n", " ")
)

// Args are those of the first op-geth that the manual starts.
func Args(t testing.TB) []string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(systemtest.Root(t), "op-node", "README.md"))
	require.NoError(t, err)
	m := start.FindSubmatch(data)
	require.NotNil(t, m, "op-node/README.md starts op-geth")
	return strings.Fields(newLines.Replace(string(m[1])))
}

// own are settings in which op-geths of one machine, or of one set, have to differ, and those
// that keep no transaction and no call away.
var own = map[string]string{
	"Eth.DatabaseCache": "memory", "Eth.TrieCleanCache": "memory", "Eth.TrieDirtyCache": "memory", "Eth.SnapshotCache": "memory",
	"Eth.Genesis": "left out where it is printed", "Eth.DatabaseHandles": "not printed",
	"Eth.ApplySuperchainUpgrades":                   "for chains of the superchain registry",
	"Eth.LogNoHistory":                              "an index of logs, which makes each start slower",
	"Eth.RollupSequencerTxConditionalCostRateLimit": "conditional transactions are off",
	"Node.GraphQLVirtualHosts":                      "GraphQL is off",
	"Eth.InteropMessageRPC":                         "an address",
	"Eth.RollupDisableTxPoolGossip":                 "on with the operators' own network only",
	"Eth.TxPool.AccountSlots":                       "all load may come from one sender", "Eth.TxPool.GlobalSlots": "as well",
	"Eth.TxPool.AccountQueue": "as well", "Eth.TxPool.GlobalQueue": "as well",
	"Eth.TxPool.Journal": "transactions that a crash has lost are sent again", "Eth.TxPool.NoLocals": "as well",
	"Node.DataDir": "a path", "Node.JWTSecret": "a path", "Node.Name": "not printed", "Node.Version": "not printed", "Node.Logger": "not printed",
	"Node.P2P": "the operators' own network", "Node.IPCPath": "none",
	"Node.HTTPHost": "an address", "Node.HTTPPort": "an address", "Node.HTTPCors": "web pages may ask a devnet", "Node.HTTPVirtualHosts": "as well",
	"Node.AuthAddr": "an address", "Node.AuthPort": "an address", "Node.AuthVirtualHosts": "an address",
	"Node.WSHost": "an address", "Node.WSPort": "an address", "Node.WSOrigins": "web pages may ask a devnet", "Node.WSModules": "compared with HTTP's",
	"Node.HTTPModules": "compared apart",
}

// Check fails the test if an op-geth offers fewer namespaces than the manual's, or differs from it
// in any other setting that is not its own.
func Check(t testing.TB, manual, got *Settings) {
	t.Helper()
	require.Subset(t, got.Node.HTTPModules, manual.Node.HTTPModules, "namespaces")
	require.ElementsMatch(t, got.Node.HTTPModules, got.Node.WSModules, "HTTP and WebSocket serve the same")
	require.Equal(t, manual.Eth.InteropMessageRPC != "", got.Eth.InteropMessageRPC != "", "who is asked about messages")
	want, have := flat(manual), flat(got)
	var differ []string
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if _, ok := own[name]; !ok && want[name] != have[name] {
			differ = append(differ, fmt.Sprintf("%s: %s, the manual's: %s", name, have[name], want[name]))
		}
	}
	require.Empty(t, differ)
}

// flat are all settings by name.
func flat(s *Settings) map[string]string {
	out := map[string]string{}
	add(out, "Eth", reflect.ValueOf(s.Eth))
	add(out, "Node", reflect.ValueOf(s.Node))
	return out
}

func add(out map[string]string, name string, v reflect.Value) {
	if v.Kind() != reflect.Struct || own[name] != "" {
		out[name] = fmt.Sprint(v)
		return
	}
	for i := range v.NumField() {
		if f := v.Type().Field(i); f.IsExported() {
			add(out, name+"."+f.Name, v.Field(i))
		}
	}
}
