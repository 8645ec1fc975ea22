package commands

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	oplog "github.com/ethereum-optimism/optimism/op-service/log"
	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/snapshot"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

var (
	fetchDirFlag       = &cli.PathFlag{Name: "dir", Usage: "Settings of the operator, as init wrote them. They replace the flags that are left out.", Value: installed.SystemDir, EnvVars: envVars("dir")}
	fetchOperatorsFlag = &cli.PathFlag{Name: "operators", Usage: "Genesis file of the set.", TakesFile: true}
	fetchPeersFlag     = &cli.StringFlag{Name: "peers", Usage: "The other operators, as <node ID>@<host>:<port> with commas between them."}
	fetchTrustFlag     = &cli.StringFlag{Name: "trust", Usage: "Hash of the set's present operators. The command asks for it if too few of those that it knows are left."}
	fetchTimeoutFlag   = &cli.DurationFlag{Name: "timeout", Usage: "How long to wait for each answer of a peer.", Value: cometbft.DefaultPatience}
)

func (a *app) fetchCommand() *cli.Command {
	return &cli.Command{
		Name: "fetch", Usage: "get a snapshot from running peers, for a new operator or one that is too far behind",
		Description: "This operator's op-node must be stopped. It keeps its keys, votes and signatures, and takes only what more than a third of the power attest.",
		Flags:       flagSet(fetchDirFlag, dataDirFlag, fetchOperatorsFlag, fetchPeersFlag, fetchTrustFlag, maxBytesFlag, fetchTimeoutFlag), Action: a.fetchSnapshot,
	}
}

func (a *app) fetchSnapshot(c *cli.Context) error {
	if err := onlyFlags(c); err != nil {
		return err
	}
	cfg := cometbft.FetchConfig{
		MaxBytes: c.Int64(maxBytesFlag.Name), Patience: c.Duration(fetchTimeoutFlag.Name), Log: oplog.NewLogger(a.Err, oplog.DefaultCLIConfig()),
	}
	if c.IsSet(fetchTrustFlag.Name) {
		if err := cfg.Trust.UnmarshalText([]byte(input.Unquote(c.String(fetchTrustFlag.Name)))); err != nil {
			return usageError("--%s: %w", fetchTrustFlag.Name, err)
		}
	}
	node := fetcher{dataDir: c.Path(dataDirFlag.Name), operators: c.Path(fetchOperatorsFlag.Name), peers: c.String(fetchPeersFlag.Name)}
	if err := node.complete(c.Path(fetchDirFlag.Name)); err != nil {
		return usageError("%w: expected --%s with the settings of an operator of a set, or --%s, --%s and --%s",
			err, fetchDirFlag.Name, dataDirFlag.Name, fetchOperatorsFlag.Name, fetchPeersFlag.Name)
	}
	var err error
	if cfg.Peers, err = node.allPeers(); err != nil {
		return err
	}
	if cfg.Genesis, err = operators.LoadGenesis(node.operators); err != nil {
		return err
	}
	position, err := snapshot.Fetch(c.Context, node.dataDir, cfg)
	if err != nil {
		return a.explainFetch(err)
	}
	printPosition(a.Out, position)
	return nil
}

// explainFetch prints what the peers have answered, and returns the error in one line.
func (a *app) explainFetch(err error) error {
	line, answers, ok := strings.Cut(err.Error(), "\n")
	if ok {
		fmt.Fprintln(a.Err, answers)
	}
	switch {
	case errors.Is(err, cometbft.ErrUntrusted):
		line += ". Compare the operators above with `operators list` at a node that you trust. If they are the same, pass their hash as --" + fetchTrustFlag.Name
	case errors.Is(err, cometbft.ErrTooLarge):
		line += ": raise --" + maxBytesFlag.Name
	}
	return errors.New(line)
}

// fetcher has the settings of op-node that a fetch needs.
type fetcher struct{ dataDir, operators, peers, peersFile string }

func (f *fetcher) isComplete() bool {
	return f.dataDir != "" && f.operators != "" && cmp.Or(f.peers, f.peersFile) != ""
}

// complete takes what is missing from the settings in a directory.
func (f *fetcher) complete(dir string) error {
	if f.isComplete() {
		return nil
	}
	path := filepath.Join(dir, installed.NodeFile)
	env, err := envfile.Read(path)
	if err != nil {
		return err
	}
	setting := func(flag cli.DocGenerationFlag) string { return env[flag.GetEnvVars()[0]] }
	f.operators = cmp.Or(f.operators, setting(flags.Operators))
	f.dataDir = cmp.Or(f.dataDir, setting(flags.DataDir))
	if f.dataDir == "" && setting(snflags.DataDirFlag) != "" {
		f.dataDir = filepath.Join(setting(snflags.DataDirFlag), "shared-sequencer")
	}
	if f.peers == "" {
		f.peers = setting(flags.ConsensusPeers)
		f.peersFile = setting(flags.ConsensusPeersFile)
	}
	if !f.isComplete() {
		return fmt.Errorf("%s lacks the data directory, the genesis file or the peers", path)
	}
	return nil
}

func (f *fetcher) allPeers() ([]string, error) {
	named := config.Agreement{Peers: strings.Fields(strings.ReplaceAll(input.Unquote(f.peers), ",", " ")), PeersFile: f.peersFile}
	peers, err := named.AllPeers()
	if err == nil && len(peers) == 0 {
		err = fmt.Errorf("%s names no peers: expected the other operators", cmp.Or(f.peersFile, "--"+fetchPeersFlag.Name))
	}
	return peers, err
}
