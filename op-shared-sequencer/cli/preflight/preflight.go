// Package preflight finds mistakes in op-node's arguments before op-node is started. It changes no files.
package preflight

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/urfave/cli/v2"

	opnodeflags "github.com/ethereum-optimism/optimism/op-node/flags"
	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/verifiers"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/wire/redact"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/stock"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Finding is a mistake, in one line. op-node can start in spite of a warning.
type Finding struct {
	Text    string `json:"text"`
	Warning bool   `json:"warning"`
	// Chain and Capability are set if a chain's execution client cannot do something.
	Chain      uint64           `json:"chain,omitempty"`
	Capability stock.Capability `json:"capability,omitempty"`
	Fine       bool             `json:"-"` // no mistake: it says what works, unless Unchecked is set
	// Unchecked is set, with Fine, if it names what could not be verified, and the way to check that.
	Unchecked bool `json:"-"`
	// Starts is set if init writes settings in spite of the mistake, since op-node does no harm with them.
	Starts bool `json:"-"`
}

// Options say what is checked.
type Options struct {
	Online  bool                // also ask L1, the engines and the other operators
	Ports   bool                // also check that the ports are free
	Timeout time.Duration       // of each question
	Getenv  func(string) string // for --chains; all other flags read the environment of the process
	// Variables are those of the environment that were set for op-node, whatever their prefix.
	Variables []string
	// Replaces has the RPCs of the op-nodes that the chains have now. Online compares their settings with ours.
	Replaces []string
	// Crossed is the RPC of a client of any chain that has crossed Lagoon. Online compares op-node's bundle with that chain's.
	Crossed string
	// CrossedAt is that chain's Lagoon time. 0: the Superchain Registry has it.
	CrossedAt uint64
	// ClientsDir has the settings that init has written for the execution clients. May be empty.
	ClientsDir string
}

// Check reads arguments and environment as op-node does. The arguments do not begin with the program's
// name. Dangers to fault proofs come first. The other findings have the order in which op-node would meet the mistakes.
func Check(ctx context.Context, args []string, opts Options) []Finding {
	c := &checker{opts: opts, log: log.NewLogger(log.DiscardHandler())}
	if err := c.run(ctx, args); err != nil {
		c.wrong("%s", err)
	}
	return c.found
}

// checker collects findings.
type checker struct {
	opts  Options
	log   log.Logger
	found []Finding
	// dataDir is op-node's. The configuration has a temporary one.
	dataDir string
	// layout is that of dataDir. It is nil if that is a mistake.
	layout *verifiers.Layout
	// hasFollowers says that followers of chains' owners are among the peers.
	hasFollowers bool
	// answering are the chains whose clients have answered.
	answering []sequence.ChainID
	// l1URL is the first endpoint that answers as the chains' L1. It is empty if none does.
	l1URL string
	// unread are the replaced chains whose safe heads are not known to reach the finalized block.
	unread []uint64
	// replacing are the chains whose old op-nodes still run.
	replacing []uint64
	// bundleVerified says that one of the chains has crossed Lagoon with op-node's bundle.
	bundleVerified bool
	// standby is nil unless the node's set has yet to take its chains over.
	standby *standby
	// proofRisks is how many of the first findings are about fault proofs.
	proofRisks int
}

func (c *checker) add(f Finding, format string, args ...any) {
	f.Text = strings.Join(strings.Fields(redact.URLs(fmt.Sprintf(format, args...))), " ")
	c.found = append(c.found, f)
}

func (c *checker) wrong(format string, args ...any) { c.add(Finding{}, format, args...) }
func (c *checker) warn(format string, args ...any)  { c.add(Finding{Warning: true}, format, args...) }
func (c *checker) fine(format string, args ...any)  { c.add(Finding{Fine: true}, format, args...) }

// hindersSet is a warning, but an error before a hand-over, when the chains can still go on without the set.
func (c *checker) hindersSet(format string, args ...any) {
	c.add(Finding{Warning: c.standby == nil, Starts: c.standby != nil}, format, args...)
}

// unchecked names what the check could not verify, and how the operator can. It never changes an exit code.
func (c *checker) unchecked(format string, args ...any) {
	c.add(Finding{Fine: true, Unchecked: true}, format, args...)
}

func (c *checker) run(ctx context.Context, args []string) error {
	if err := lineEndings(args); err != nil {
		return err
	}
	args = append([]string{"op-node"}, args...)
	chains, args, err := flags.ChainIDs(args, c.opts.Getenv)
	if err != nil {
		return err
	}
	app := cli.NewApp()
	app.Name, app.HideHelp, app.HideVersion = "op-node", true, true
	app.Writer, app.ErrWriter = io.Discard, io.Discard
	app.ExitErrHandler = func(*cli.Context, error) {}
	app.OnUsageError = func(_ *cli.Context, err error, _ bool) error { return err }
	app.Flags = flags.ForApp(chains)
	c.environment(app.Flags, chains) // first: a misspelt variable explains a missing flag
	app.Action = func(cc *cli.Context) error { return c.read(cc, chains) }
	return app.RunContext(ctx, args)
}

func (c *checker) read(cc *cli.Context, chains []uint64) error {
	dataDir := cc.String(snflags.DataDirFlag.Name)
	c.dataDir = dataDir
	tmp, err := os.MkdirTemp("", "op-node-check")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	if err := c.redirectFiles(cc, chains, tmp); err != nil {
		return err
	}
	cfg, errs := config.Inspect(cc, c.log)
	for _, err := range errs {
		c.wrong("%s", strings.ReplaceAll(err.Error(), tmp, dataDir))
	}
	c.directory(snflags.DataDirFlag.Name, dataDir)
	if cfg == nil {
		return nil
	}
	if cfg.SharedSequencer.Enabled {
		if cc.Path(flags.DataDir.Name) == "" {
			cfg.SharedSequencer.DataDir = filepath.Join(dataDir, "shared-sequencer")
		}
		c.findStandby(&cfg.SharedSequencer)
		c.keptParameters(cc, &cfg.SharedSequencer)
		c.soloData(&cfg.SharedSequencer)
		c.agreement(cc, &cfg.SharedSequencer)
		c.follower(cfg)
		c.secrets(cc)
		c.cadences(cfg)
	} else {
		c.warn("--%s is not set: op-node will run as upstream's op-supernode", flags.Enabled.Name)
	}
	c.risks(cfg.Risks...)
	c.dependencySets(cfg)
	if why := cfg.OpenAdministration(); why != "" {
		c.warn("%s", why)
	}
	if c.opts.Ports {
		c.ports(cfg)
	}
	if c.opts.Online {
		c.online(cc.Context, cfg)
		c.signers(cfg)
		c.forwarding(cc.Context, cfg)
		c.feeCaps(cc.Context, &cfg.SharedSequencer)
	}
	c.bundle(cc.Context, cfg, cc.Path(flags.Registry.Name))
	if s := &cfg.SharedSequencer; s.Enabled && s.Rotation == config.CometBFT && s.Agreement.Operators != nil {
		c.peers(cc.Context, cfg)
	} else {
		optedIn := s.Params(protocol.Highest()).Synchronous()
		c.callsBetweenSets(optedIn)
		c.routers(cc.Context, s, optedIn)
		c.gasTokens(cc.Context, s, nil)
	}
	return nil
}

// redirectFiles points op-node's flags to a temporary directory, because op-node creates its data directory
// and missing secrets when it reads its flags. A JWT secret has to exist: op-geth would not know a new one.
func (c *checker) redirectFiles(cc *cli.Context, chains []uint64, tmp string) error {
	if err := cc.Set(snflags.DataDirFlag.Name, tmp); err != nil {
		return err
	}
	prefixes := []string{snflags.VNFlagGlobalPrefix}
	for _, id := range chains {
		prefixes = append(prefixes, nodePrefix(id))
	}
	for i, prefix := range prefixes {
		secret, key := prefix+opnodeflags.L2EngineJWTSecret.Name, prefix+opnodeflags.P2PPrivPathName
		if err := missingFile(cc, secret); err != nil {
			c.wrong("--%s: %s: expected the file with the secret that op-geth has", secret, withoutOperation(err))
			substitute := filepath.Join(tmp, fmt.Sprintf("jwt-secret-%d", i))
			if err := os.WriteFile(substitute, []byte(strings.Repeat("00", 32)), 0o600); err != nil {
				return err
			}
			if err := cc.Set(secret, substitute); err != nil {
				return err
			}
		}
		if missingFile(cc, key) != nil {
			if err := cc.Set(key, filepath.Join(tmp, fmt.Sprintf("p2p-key-%d", i))); err != nil {
				return err
			}
		}
	}
	return nil
}

// missingFile returns an error if a flag is set and names a file that cannot be found.
func missingFile(cc *cli.Context, flag string) error {
	path := cc.String(flag)
	if !cc.IsSet(flag) || path == "" {
		return nil
	}
	_, err := os.Stat(path)
	return err
}

// nodePrefix begins the names of the flags for one chain's op-node.
func nodePrefix(chain uint64) string { return fmt.Sprintf("%s%d.", snflags.VNFlagNamePrefix, chain) }

// withoutOperation removes the name of the system call from an error.
func withoutOperation(err error) string {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Path + ": " + p.Err.Error()
	}
	return err.Error()
}

// directory checks that a directory exists, or that it can be created.
func (c *checker) directory(flag, path string) {
	for p := path; ; p = filepath.Dir(p) {
		info, err := os.Stat(p)
		switch {
		case errors.Is(err, fs.ErrNotExist) && p != filepath.Dir(p):
			continue
		case err != nil:
			c.wrong("--%s: %s", flag, withoutOperation(err))
		case !info.IsDir():
			c.wrong("--%s: %s is not a directory", flag, p)
		case info.Mode().Perm()&0o200 == 0:
			c.wrong("--%s: %s cannot be written to", flag, p)
		}
		return
	}
}

// secrets warns about files with secrets that other users can read.
func (c *checker) secrets(cc *cli.Context) {
	check := func(flag, path string) {
		if info, err := os.Stat(path); path != "" && err == nil && info.Mode().Perm()&0o077 != 0 {
			if _, err := keyfile.Read(path, ""); errors.Is(err, keyfile.ErrRemote) {
				return
			}
			c.warn("--%s: others can read %s (mode %04o): expected 0600", flag, path, info.Mode().Perm())
		}
	}
	for _, f := range []string{flags.OperatorKeyFile.Name, flags.OperatorPasswordFile.Name, flags.RelayerKeyFile.Name, flags.ProverKeyFile.Name, flags.EncryptionKeyFile.Name, flags.AdminJWT.Name, flags.RollupJWT.Name, flags.TLSKey.Name} {
		check(f, cc.Path(f))
	}
	for _, v := range cc.StringSlice(flags.GossipKeyFile.Name) {
		_, path, _ := strings.Cut(strings.TrimSpace(v), "=")
		check(flags.GossipKeyFile.Name, path)
	}
}
