package commands

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/setup"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func (a *app) initCommand() *cli.Command {
	return &cli.Command{
		Name: "init", Usage: "set up an operator or a follower: write its settings, keys and units, and say what to do next",
		ArgsUsage: "[<card>...]",
		Description: "Unless --l1, --l1-beacon and --from are all given, it takes missing flags from its last run, or asks on a terminal. " +
			"It starts nothing, and connects only to L1's beacon API.",
		Action: a.initOperator,
		Flags: flagSet(
			&cli.StringFlag{Name: "l1", Usage: "URL of L1's RPC.", EnvVars: envVars("l1")},
			&cli.StringFlag{Name: "l1-beacon", Aliases: []string{"l1.beacon"}, Usage: "URL of L1's beacon API.", EnvVars: envVars("l1-beacon")},
			&cli.Uint64Flag{Name: "l1-block-time", Usage: "Seconds between L1's blocks, which set how often op-node polls L1.", DefaultText: "ask the beacon API"},
			&cli.PathFlag{Name: "from", Usage: "Directory with the chains' files, which are copied: rollup-<chain>.json, l2-genesis-<chain>.json, p2p-<chain>.key, depset.json, depset-<chain>.json, l1-genesis.json, lagoon_nut_bundle.json, relayer.key."},
			&cli.StringSliceFlag{Name: "chains", Usage: "IDs of the chains, in the order in which they get ports. Default: all that have a rollup config in --from."},
			&cli.StringSliceFlag{Name: "engine", Usage: "Engine API of an existing execution client, as <chain>=<URL>. Other chains get an op-geth, or the --op-reth."},
			&cli.PathFlag{Name: "op-reth", Usage: "Path of an op-reth that you have installed. Chains without --engine get it instead of op-geth, with its flags in op-reth-<chain>.sh.", TakesFile: true},
			&cli.StringSliceFlag{Name: "engine-jwt-secret", Usage: "JWT secret of such a client, as <chain>=<file>."},
			&cli.StringSliceFlag{Name: "engine-public", Usage: "Public RPC of such a client, as <chain>=<URL>, if it is not this project's op-geth."},
			&cli.StringSliceFlag{Name: "engine-enode", Usage: "Where the other operators' clients reach such a client to share mempools, as <chain>=<enode>. It goes on the card."},
			&cli.StringSliceFlag{Name: "da-server", Usage: "DA server of a chain with Alt-DA, as <chain>=<URL>. op-node reads the chain's batches there, and its op-batcher writes them."},
			&cli.Uint64Flag{Name: "port-offset", Usage: "Added to every default port. Use 100, 200, … for further operators on one machine."},
			&cli.StringSliceFlag{Name: "listen", Usage: "Moves or enables a listener, as <name>=<IP address>:<port>, or with one of the two. Names: " + strings.Join(setup.ListenerNames(), ", ") + "."},
			&cli.StringSliceFlag{Name: "batcher-allow", Usage: "IP address or CIDR range of an op-batcher on another machine, which may then throttle chains. Give <chain>=<range> for the batcher of one chain."},
			&cli.BoolFlag{Name: "gateway", Usage: "Serve the chains' Ethereum RPCs at /eth/<chain ID> of the sharedseq RPC."},
			&cli.BoolFlag{Name: "keep-proofs", Usage: "Have the clients keep weeks of old states, with which users prove withdrawals and op-challenger finishes games."},
			&cli.BoolFlag{Name: "no-challenger", Usage: "No op-challenger or op-dispute-mon will ask this node, so it needs no history of safe heads."},
			&cli.BoolFlag{Name: "encrypted-bundles", Usage: "Accept encrypted bundles as a solo operator. A set goes by its parameter bundles.encrypted: init adds that to the genesis command that it prints, and a running set changes it with operators propose params."},
			&cli.StringFlag{Name: protocol.SyncChains, Usage: "Chains whose contracts may call each other synchronously, as 901,902. A set agrees on them."},
			&cli.StringFlag{Name: "host", Usage: "Name or IP address at which other operators reach this one. Without it, a new operator sequences alone. An empty one takes an operator out of its set."},
			&cli.BoolFlag{Name: "hand-over", Usage: "With --host, at a solo operator that runs: the new set takes its chains over. Nodes that are given its card stand by until then."},
			&cli.BoolFlag{Name: "take-over", Usage: "With --operators: fail unless one of the cards is that of init --hand-over. Without that card, the node would not stand by."},
			&cli.BoolFlag{Name: "follower", Usage: "Set up a chain owner's follower instead of an operator. It needs your chain's p2p-<chain>.key in --from."},
			&cli.StringSliceFlag{Name: "forward-to", Usage: "With --follower: an operator's gateway, to which a chain's client forwards transactions, as <chain>=<URL>."},
			&cli.PathFlag{Name: "forward-ca", Usage: "PEM file with the certificates to trust at --forward-to, such as the tls.crt of the operator's init --tls.", TakesFile: true},
			&cli.BoolFlag{Name: "sentry", Usage: "Set up a sentry instead of an operator. It needs --host."},
			&cli.StringSliceFlag{Name: "behind", Usage: "Instead of --host: the card of a sentry (repeatable). The operator then connects only to these.", TakesFile: true},
			&cli.StringSliceFlag{Name: "tls", Usage: "Serve TLS, for these host names or IP addresses. Makes a self-signed tls.crt and tls.key, unless they exist."},
			&cli.PathFlag{Name: "operators", Usage: "Genesis file of the set. Without it, --host and --follower only make keys, and card.json for the others.", TakesFile: true},
			&cli.StringSliceFlag{Name: "peer", Usage: "The card.json of another operator, a follower or a sentry (repeatable). Cards can also be arguments.", TakesFile: true},
			&cli.PathFlag{Name: passwordFlag.Name, Usage: "With --host or --follower: file whose first line is the password of the keys. Default: a random one.", TakesFile: true},
			&cli.PathFlag{Name: "signers", Usage: "JSON file that names the remote signers of some keys: operator, consensus, relayer, prover, p2p-<chain>.", TakesFile: true},
			&cli.PathFlag{Name: "dir", Usage: "For an operator without systemd: directory for the settings, instead of /etc/op-shared-sequencer.", EnvVars: envVars("dir")},
			&cli.PathFlag{Name: "state-dir", Usage: "Directory for the data of op-node and op-geths. Default: /var/lib/op-shared-sequencer, or data in --dir."},
			&cli.BoolFlag{Name: "force", Usage: "Change existing settings. Your edits and rotated keys stay, and so do copies of the old files."},
			lightFlag,
		),
	}
}

func (a *app) initOperator(c *cli.Context) error {
	cards, err := cardArgs(c)
	if err != nil {
		return err
	}
	amend, err := recallFlags(c)
	if err != nil {
		return err
	}
	if len(cards) > 0 && !c.IsSet("operators") {
		return usageError("%q is not a flag: expected only flags, or --operators before cards", cards[0])
	}
	layout, err := setup.NewLayout(c.Path("dir"), c.Path("state-dir"))
	if err != nil {
		return err
	}
	plan, err := setup.Answers{
		L1: c.String("l1"), Beacon: c.String("l1-beacon"), From: c.Path("from"), Chains: strings.Join(c.StringSlice("chains"), ","),
		Engines: c.StringSlice("engine"), JWTs: c.StringSlice("engine-jwt-secret"), Public: c.StringSlice("engine-public"),
		Enodes: c.StringSlice("engine-enode"), Sentry: c.Bool("sentry"), Behind: c.StringSlice("behind"),
		Follower: c.Bool("follower"), Host: c.String("host"), Operators: c.Path("operators"), Peers: append(c.StringSlice("peer"), cards...), Ask: a.asker(c.Context),
	}.Plan()
	if err != nil {
		return usageError("%w", err)
	}
	plan.Layout = layout
	plan.Force = c.Bool("force")
	plan.Alone = asksToBeAlone(c)
	plan.Amend = amend
	plan.TLS = c.StringSlice("tls")
	plan.BatcherAllow = c.StringSlice("batcher-allow")
	plan.Gateway = c.Bool("gateway")
	plan.ForwardTo = c.StringSlice("forward-to")
	plan.ForwardCA = c.Path("forward-ca")
	plan.DAServers = c.StringSlice("da-server")
	plan.KeepProofs = c.Bool("keep-proofs")
	plan.NoChallenger = c.Bool("no-challenger")
	plan.Now = a.Now
	plan.Signers = c.Path("signers")
	plan.Reth = c.Path("op-reth")
	plan.PortOffset = c.Uint64("port-offset")
	plan.Listen = c.StringSlice("listen")
	plan.L1BlockTime = c.Uint64("l1-block-time")
	plan.Encrypted = c.Bool("encrypted-bundles")
	if plan.SyncChains, err = protocol.ParseChainList(c.String(protocol.SyncChains)); err != nil {
		return usageError("--%s: %w", protocol.SyncChains, err)
	}
	dialedOperator := plan.Set != nil && plan.Set.Host != "" && !plan.Set.Sentry
	if c.Bool("hand-over") && !dialedOperator {
		return usageError("--hand-over: it is for the operator that sequences now: expected --host too, at which the others reach it")
	}
	if c.Bool("take-over") && c.Path("operators") == "" {
		return usageError("--take-over: expected --operators too, and the cards")
	}
	if plan.Set != nil {
		plan.Set.TakeOver = c.Bool("take-over")
		plan.Set.HandOver = c.Bool("hand-over")
		plan.Set.Cost = keyfile.Standard
		if c.Bool(lightFlag.Name) {
			plan.Set.Cost = keyfile.Light
		}
	}
	if file := c.Path(passwordFlag.Name); file != "" {
		if plan.Set == nil {
			return usageError("--%s: an operator that is alone has no keys to protect: expected --host too", passwordFlag.Name)
		}
		if plan.Set.Password, err = readPassword(file); err != nil {
			return err
		}
	}
	return setup.Run(c.Context, plan, a.Out)
}

// keyedFlags have values of the form <key>=<value>, which are recalled one by one.
var keyedFlags = []string{"listen", "engine", "engine-jwt-secret", "engine-public", "engine-enode", "forward-to", "da-server"}

// recallFlags completes a command line with the flags of the last run, and says whether it did. A complete one means
// the same on every machine, as scripts expect.
func recallFlags(c *cli.Context) (bool, error) {
	if c.IsSet("l1") && c.IsSet("l1-beacon") && c.IsSet("from") {
		return false, nil
	}
	layout, err := setup.NewLayout(c.Path("dir"), "")
	if err != nil {
		return false, err
	}
	last, err := layout.LastFlags()
	if err != nil {
		return false, err
	}
	key := func(value string) string { return strings.Split(value, "=")[0] }
	for name, values := range last {
		if slices.Contains(keyedFlags, name) {
			for _, given := range c.StringSlice(name) {
				values = slices.DeleteFunc(values, func(v string) bool { return key(v) == key(given) })
			}
		} else if c.IsSet(name) || isReplaced(c, name) {
			continue
		}
		for _, v := range values {
			if err := c.Set(name, v); err != nil {
				return false, fmt.Errorf("--%s of the last run: %w: give all flags again", name, err)
			}
		}
	}
	return len(last) > 0, nil
}

// isReplaced says whether a flag of the last run contradicts one that is given now.
func isReplaced(c *cli.Context, name string) bool {
	switch name {
	case "host":
		return c.IsSet("behind")
	case "behind":
		return c.IsSet("host")
	case "operators", "hand-over":
		return asksToBeAlone(c)
	}
	return false
}

func asksToBeAlone(c *cli.Context) bool {
	return c.IsSet("host") && c.String("host") == "" && !c.IsSet("behind")
}

// asker asks for lines on the terminal. It is nil if there is none.
func (a *app) asker(ctx context.Context) func(string) (string, error) {
	if !program.IsTerminal(a.In) {
		return nil
	}
	in := bufio.NewReader(a.In)
	return func(prompt string) (string, error) {
		fmt.Fprint(a.Err, prompt)
		var line string
		read := make(chan error, 1)
		go func() { // Ctrl-C ends the context, and no read
			var err error
			line, err = in.ReadString('\n')
			read <- err
		}()
		select {
		case err := <-read:
			return line, err
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}
