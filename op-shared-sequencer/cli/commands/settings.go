package commands

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

const dirFlag = "dir"

// settings are op-node's, from the directory that init wrote.
type settings struct {
	dir string
	env map[string]string
}

func readSettings(dir string) (s settings, err error) {
	s.dir = dir
	s.env, err = envfile.Read(s.file())
	return s, err
}

func (s settings) file() string { return filepath.Join(s.dir, installed.NodeFile) }

func (s settings) value(flag cli.DocGenerationFlag) string { return s.env[flag.GetEnvVars()[0]] }

func (s settings) dataDir() string {
	if node := s.value(snflags.DataDirFlag); node != "" {
		return cmp.Or(s.value(flags.DataDir), filepath.Join(node, "shared-sequencer"))
	}
	return s.value(flags.DataDir)
}

// name is the operator's in the genesis file, if it is a founder.
func (s settings) name() string {
	address, _ := keyfile.Address(s.value(flags.OperatorKeyFile))
	g, err := operators.LoadGenesis(s.value(flags.Operators))
	if err != nil {
		return ""
	}
	o, _ := operators.NewSet(g).Operator(address)
	return o.Name
}

// clients returns the public RPCs of the execution clients, as <chain>=<URL>.
func (s settings) clients() (all []string) {
	ids, _ := input.ParseNumbers(s.value(snflags.ChainsFlag)) // check-config reports that
	public := strings.Split(s.value(flags.EnginesPublic), ",")
	for _, id := range ids {
		chain := fmt.Sprintf("%d=", id)
		if i := slices.IndexFunc(public, func(p string) bool { return strings.HasPrefix(p, chain) }); i >= 0 {
			all = append(all, public[i])
		} else if geth, err := envfile.Read(filepath.Join(s.dir, fmt.Sprintf("op-geth-%d.env", id))); err == nil {
			all = append(all, chain+installed.Geth.URL(geth))
		}
	}
	return all
}

// defaults returns what the settings give to a command's flags. A caller who sets one of the flags in unless means another
// key or node, and gets none of them.
func (s settings) defaults(command string) (values map[string]string, unless []string) {
	type of = map[string]string
	key, password, set := s.value(flags.OperatorKeyFile), s.value(flags.OperatorPasswordFile), s.value(flags.Operators)
	switch command {
	case "operators propose", "operators approve":
		return of{"key-file": key, "password-file": password, "operators": set}, []string{"key-file"}
	case "registry revoke":
		return of{"key-file": key, "password-file": password}, []string{"key-file", "safe"}
	case "registry consent", "registry join", "registry replace":
		return of{"data-dir": s.dataDir(), "operator-key": key, "operator-password-file": password, "name": s.name()}, []string{"data-dir", "consent", "operator-key"}
	case "keys show", "snapshot create", "snapshot restore":
		return of{"data-dir": s.dataDir()}, []string{"data-dir"}
	case "keys make", "keys import":
		return of{"data-dir": s.dataDir(), "password-file": password}, []string{"data-dir", "plain"}
	case "keys protect":
		return of{"data-dir": s.dataDir(), "from-password-file": password}, []string{"data-dir"}
	case "audit":
		return of{
			"data-dir": s.dataDir(), "operators": set, "order": s.value(flags.Order), "bundles-order": s.value(flags.BundleOrder), "arrivals": s.value(flags.Arrivals),
		}, []string{"data-dir"}
	case "arrivals":
		return of{"pool": strings.ReplaceAll(strings.Join(s.clients(), ","), "=http", "=ws")}, []string{"pool"}
	case "fault-proofs flags", "fault-proofs migration":
		return of{"l1": s.value(snflags.L1NodeAddr)}, []string{"l1"}
	case "admin":
		return of{"jwt-secret": s.value(flags.RollupJWT)}, []string{"node-rpc"} // a token for another host would be good here
	case "failsafe on", "failsafe off":
		if secret := s.value(flags.RollupJWT); secret != "" && s.value(flags.AdminAddr) == "" {
			return of{"jwt-secret": secret, "admin-rpc": installed.Node.URL(s.env) + "/admin"}, []string{"admin-rpc"}
		}
		return of{"jwt-secret": s.value(flags.AdminJWT)}, []string{"admin-rpc"}
	}
	return nil, nil
}

// addSettings has commands take from --dir what they need of a node, as package program does with its endpoints.
func addSettings(commands []*cli.Command, path string) {
	for _, command := range commands {
		name := path + command.Name
		addSettings(command.Subcommands, name+" ")
		if values, _ := (settings{}).defaults(name); values == nil {
			continue
		}
		endpoints := command.Before
		if endpoints == nil {
			command.Flags = append(command.Flags, program.DirFlag())
		}
		command.Before = func(c *cli.Context) error {
			if err := applySettings(c, name); err != nil || endpoints == nil {
				return err
			}
			return endpoints(c)
		}
	}
}

func applySettings(c *cli.Context, command string) error {
	s, err := readSettings(c.Path(dirFlag))
	values, unless := s.defaults(command)
	switch named := c.IsSet(dirFlag); {
	case slices.ContainsFunc(unless, c.IsSet), !named && (err != nil || c.IsSet(rpcFlag.Name)):
		return nil //nolint:nilerr // most machines have no settings
	case errors.Is(err, fs.ErrPermission) && c.IsSet(jwtSecretFlag.Name): // the endpoints are public
		return nil
	case err != nil:
		return usageError("--%s: %w: expected settings of init that this user may read", dirFlag, err)
	}
	for name, value := range values {
		if value != "" && !c.IsSet(name) {
			err = errors.Join(err, c.Set(name, value))
		}
	}
	return err
}
