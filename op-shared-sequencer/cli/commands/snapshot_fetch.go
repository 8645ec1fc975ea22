package commands

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/registrycmd"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/snapshot"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

var (
	fetchRegistryFlag  = &cli.StringFlag{Name: "registry", Usage: "Also ask the bonded operators of this registry: its address, or the file of registry deploy --out. L1 is that of --dir."}
	fetchOperatorsFlag = &cli.PathFlag{Name: "operators", Usage: "Genesis file of the set.", TakesFile: true}
	fetchPeersFlag     = &cli.StringFlag{Name: "peers", Usage: "The other operators, as <node ID>@<host>:<port> with commas between them."}
	fetchTrustFlag     = &cli.StringFlag{Name: "trust", Usage: "Hash of the set's present operators. The command asks for it if too few of those that it knows are left."}
	fetchTimeoutFlag   = &cli.DurationFlag{Name: "timeout", Usage: "How long to wait for each answer of a peer.", Value: cometbft.DefaultPatience}
)

func (a *app) fetchCommand() *cli.Command {
	return &cli.Command{
		Name: "fetch", Usage: "get a snapshot from running peers, for a new operator or one that is too far behind", ArgsUsage: "[<card>...]",
		Description: "This operator's op-node must be stopped. It keeps its keys, votes and signatures, and takes only what more than a third of the power attest.",
		Flags:       flagSet(program.DirFlag(), fetchRegistryFlag, dataDirFlag, fetchOperatorsFlag, fetchPeersFlag, fetchTrustFlag, maxBytesFlag, fetchTimeoutFlag), Action: a.fetchSnapshot,
	}
}

func (a *app) fetchSnapshot(c *cli.Context) error {
	more, err := morePeers(c)
	if err != nil {
		return err
	}
	cfg := cometbft.FetchConfig{
		MaxBytes: c.Int64(maxBytesFlag.Name), Patience: c.Duration(fetchTimeoutFlag.Name), Log: newLogger(a.Err),
	}
	if c.IsSet(fetchTrustFlag.Name) {
		if err := cfg.Trust.UnmarshalText([]byte(input.Unquote(c.String(fetchTrustFlag.Name)))); err != nil {
			return usageError("--%s: %w", fetchTrustFlag.Name, err)
		}
	}
	node := fetcher{more: strings.Join(more, " "), dataDir: c.Path(dataDirFlag.Name), operators: c.Path(fetchOperatorsFlag.Name), peers: c.String(fetchPeersFlag.Name)}
	if err := node.complete(c.Path(dirFlag)); err != nil {
		return usageError("%w: expected --%s with the settings of an operator of a set, or --%s, --%s and --%s",
			err, dirFlag, dataDirFlag.Name, fetchOperatorsFlag.Name, fetchPeersFlag.Name)
	}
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
	case errors.Is(err, cometbft.ErrTooFew):
		line += ". To ask more operators, give their cards as arguments, or --" + fetchRegistryFlag.Name + ". Each must have this node among its peers"
	case errors.Is(err, cometbft.ErrTooLarge):
		line += ": raise --" + maxBytesFlag.Name
	}
	return errors.New(line)
}

// fetcher has the settings of op-node that a fetch needs.
type fetcher struct {
	dataDir, operators, peers, peersFile string
	more                                 string // from cards and the registry, with spaces between them
}

func (f *fetcher) isComplete() bool {
	return f.dataDir != "" && f.operators != "" && cmp.Or(f.peers, f.peersFile, f.more) != ""
}

// complete takes what is missing from the settings in a directory.
func (f *fetcher) complete(dir string) error {
	if f.isComplete() {
		return nil
	}
	s, err := readSettings(dir)
	if err != nil {
		return err
	}
	f.operators = cmp.Or(f.operators, s.value(flags.Operators))
	f.dataDir = cmp.Or(f.dataDir, s.dataDir())
	if f.peers == "" {
		f.peers = s.value(flags.ConsensusPeers)
		f.peersFile = s.value(flags.ConsensusPeersFile)
	}
	if !f.isComplete() {
		return fmt.Errorf("%s lacks the data directory, the genesis file or the peers", s.file())
	}
	return nil
}

// allPeers prefers the addresses in cards and the registry to those of the settings.
func (f *fetcher) allPeers() ([]string, error) {
	named := config.Agreement{Peers: strings.Fields(strings.ReplaceAll(input.Unquote(f.peers), ",", " ")), PeersFile: f.peersFile}
	if named.Lists(cometbft.SentryPrefix) {
		return nil, errors.New("this operator is behind sentries, which cannot attest without it: run snapshot create at one of them, and snapshot restore here")
	}
	listed, err := named.AllPeers()
	byNode := map[string]string{}
	for _, p := range append(listed, strings.Fields(f.more)...) {
		if id, _, dialed := strings.Cut(p, "@"); dialed {
			byNode[id] = p
		}
	}
	if err == nil && len(byNode) == 0 {
		err = fmt.Errorf("%s names no peers: expected the other operators, their cards, or --%s", cmp.Or(f.peersFile, "--"+fetchPeersFlag.Name), fetchRegistryFlag.Name)
	}
	return slices.Sorted(maps.Values(byNode)), err
}

// morePeers returns those of the cards among the arguments, and of the registry.
func morePeers(c *cli.Context) (peers []string, _ error) {
	paths, err := cardArgs(c)
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		peer, err := card.Read(path)
		if err != nil {
			return nil, usageError("%w", err)
		}
		peers = append(peers, peer.Peers()...)
	}
	if !c.IsSet(fetchRegistryFlag.Name) {
		return peers, nil
	}
	bonded, err := registrycmd.Nodes(c)
	return append(peers, bonded...), err
}
