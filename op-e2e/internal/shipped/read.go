package shipped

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
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

// Command is how a program is started.
type Command struct {
	Args []string
	Env  map[string]string
}

// File reads the variables of a command, such as those that init writes.
func File(t testing.TB, path ...string) Command {
	t.Helper()
	env, err := envfile.Read(filepath.Join(path...))
	require.NoError(t, err)
	return Command{Env: env}
}

// Manual is the first command of op-node/README.md that starts a program.
func Manual(t testing.TB, program string) Command {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(systemtest.Root(t), "op-node", "README.md"))
	require.NoError(t, err)
	found := regexp.MustCompile(`(?m)^bin/` + program + ` ((?:.*\\\n)+.*)$`).FindSubmatch(page)
	require.NotNil(t, found, "op-node/README.md starts %s", program)
	args := strings.Fields(strings.ReplaceAll(string(found[1]), "\\\n", " "))
	for i := range args {
		args[i] = strings.Trim(args[i], `"`)
	}
	return Command{Args: args}
}

// Operator pairs what init has written to a directory with the commands that a place makes of it.
func Operator(t testing.TB, dir string, chains []uint64, node, firstGeth Command) []Pair {
	t.Helper()
	return []Pair{
		{Node(t, chains, File(t, dir, "op-node.env")), Node(t, chains, node)},
		{Geth(t, File(t, dir, fmt.Sprintf("op-geth-%d.env", chains[0]))), Geth(t, firstGeth)},
	}
}

// Geth has op-geth say what it makes of a command. The files that it names, with its key, peers and genesis, may be missing.
func Geth(t testing.TB, c Command) Settings {
	t.Helper()
	c.Env = maps.Clone(c.Env)
	for _, flag := range []string{"datadir", "config", "nodekey", "override.genesis"} {
		delete(c.Env, "GETH_"+strings.ToUpper(strings.ReplaceAll(flag, ".", "_")))
		c.Args = slices.DeleteFunc(slices.Clone(c.Args), func(arg string) bool { return strings.HasPrefix(arg, "--"+flag+"=") })
	}
	c.Args = append(c.Args, "--datadir", t.TempDir())
	return OfGeth(DumpGeth(t, systemtest.Program(t, "op-geth"), c))
}

// DumpGeth runs the dumpconfig of an op-geth.
func DumpGeth(t testing.TB, program string, c Command) (ethconfig.Config, node.Config) {
	t.Helper()
	cmd := exec.Command(program, append(slices.Clone(c.Args), "dumpconfig")...)
	cmd.Dir = t.TempDir()
	cmd.Env = os.Environ()
	for name, value := range c.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	var out, log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &log
	require.NoError(t, cmd.Run(), "%s", &log)
	same := func(_ reflect.Type, name string) string { return name }
	format := toml.Config{NormFieldName: same, FieldToKey: same, MissingField: func(reflect.Type, string) error { return nil }}
	var dumped struct {
		Eth  ethconfig.Config
		Node node.Config
	}
	require.NoError(t, format.NewDecoder(&out).Decode(&dumped))
	return dumped.Eth, dumped.Node
}

// OfGeth names the settings as op-geth's configuration file does: Eth.TxPool.NoLocals.
func OfGeth(eth ethconfig.Config, n node.Config) Settings {
	eth.Genesis = nil // it is the chain's, and large
	s := Settings{}
	s.add("Eth", reflect.ValueOf(eth))
	s.add("Node", reflect.ValueOf(n))
	return s
}

// Node names op-node's settings by their flags. Those of the first chain's virtual node stand for all: --vn.l2.
func Node(t testing.TB, chains []uint64, c Command) Settings {
	t.Helper()
	all := flags.ForApp(chains)
	args := []string{"op-node"}
	unknown := maps.Clone(c.Env)
	for _, f := range all {
		for _, variable := range f.(cli.DocGenerationFlag).GetEnvVars() {
			if value, ok := c.Env[variable]; ok {
				args = append(args, "--"+f.Names()[0]+"="+value)
				delete(unknown, variable)
			}
		}
	}
	require.Empty(t, unknown, "op-node has no such variables")
	s := Settings{}
	app := cli.App{Flags: all, HideHelp: true, Action: func(parsed *cli.Context) error {
		for _, f := range all {
			flag := f.Names()[0]
			option, ofChain := strings.CutPrefix(flag, fmt.Sprintf("vn.%d.", chains[0]))
			switch {
			case ofChain && parsed.IsSet(flag):
				s["--vn."+option] = parsed.String(flag)
			case ofChain:
				s["--vn."+option] = parsed.String("vn.all." + option)
			case !strings.HasPrefix(flag, "vn."):
				s["--"+flag] = parsed.String(flag)
			}
		}
		return nil
	}}
	require.NoError(t, app.Run(append(args, c.Args...)))
	maps.DeleteFunc(s, func(_, value string) bool { return value == "[]" }) // an empty list
	return s
}

// OfConfig names the settings of an op-node that runs in this process by the fields of its configuration.
func OfConfig(config any) Settings {
	s := Settings{}
	s.add("Config", reflect.ValueOf(config))
	return s
}

// add leaves zero values out. The entries of a map, which are those of chains, stand for each other.
func (s Settings) add(name string, v reflect.Value) {
	if !v.IsValid() || v.IsZero() {
		return
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		s.add(name, v.Elem())
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				s.add(name+"."+field.Name, value)
			}
		}
	case reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		for _, key := range keys {
			s.add(name, v.MapIndex(key))
		}
	case reflect.Func:
		s[name] = "a function"
	default:
		if text := fmt.Sprint(v); text != "[]" {
			s[name] = text
		}
	}
}
