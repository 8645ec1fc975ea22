package commands

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	snflags "github.com/ethereum-optimism/optimism/op-supernode/flags"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/handover"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/flags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/owner"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/preflight"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

var (
	abandonFlag    = &cli.BoolFlag{Name: "abandon", Usage: "Have every other operator void the hand-over, and sequence alone again. Refused once a node has joined the set."}
	regardlessFlag = &cli.BoolFlag{Name: "force", Usage: "Go on in spite of errors of the check. With --abandon: without the operators that do not answer, which can fork the chains."}
)

func (a *app) handOverCommand() *cli.Command {
	return &cli.Command{
		Name: "hand-over", Usage: "as a solo operator, check the new set, stop sequencing for good, and print the last blocks", ArgsUsage: "[-- <op-node's flags>]",
		Description: "It stops nothing unless check-config --online passes here, which asks every other operator. Run again, it prints the same blocks, unless L1 has changed them.",
		Flags:       flagSet(abandonFlag, regardlessFlag, program.DirFlag(), envFileFlag, timeoutFlag), Action: a.handOver,
	}
}

func (a *app) takeOverCommand() *cli.Command {
	return &cli.Command{
		Name: "take-over", Usage: "have a node that stands by join its set, at the blocks that hand-over has printed", ArgsUsage: "<file, or - for stdin> [-- <op-node's flags>]",
		Description: "Take the file only from the first operator, over an authenticated channel. op-node joins as soon as it has those blocks.",
		Flags:       flagSet(program.DirFlag(), envFileFlag, timeoutFlag), Action: a.takeOver,
	}
}

// switchingNode is a node of a set that takes running chains over.
type switchingNode struct{ handover.Node }

// readSwitchingNode takes op-node's settings from where check-config does. It opens no key but the node's.
func readSwitchingNode(c *cli.Context, args []string) (*switchingNode, error) {
	if err := findSettings(c, args); err != nil {
		return nil, err
	}
	if c.IsSet(envFileFlag.Name) {
		if _, err := loadEnv(c.Path(envFileFlag.Name)); err != nil {
			return nil, fmt.Errorf("--%s: %w", envFileFlag.Name, err)
		}
	}
	chains, args, err := flags.ChainIDs(append([]string{"op-node"}, args...), os.Getenv)
	if err != nil {
		return nil, usageError("%w", err)
	}
	n := &switchingNode{handover.Node{Timeout: c.Duration(timeoutFlag.Name)}}
	node := &cli.App{Flags: flags.ForApp(chains), Action: n.read, Writer: io.Discard, ErrWriter: io.Discard, ExitErrHandler: func(*cli.Context, error) {}}
	return n, node.RunContext(c.Context, args)
}

func (n *switchingNode) read(node *cli.Context) (err error) {
	n.First = strings.TrimSpace(node.String(flags.TakeOverFrom.Name))
	if n.First == "" {
		return fmt.Errorf("op-node's settings lack --%s: expected --dir with those that init writes from the card of the first operator's init --hand-over", flags.TakeOverFrom.Name)
	}
	agreement := config.Agreement{Peers: node.StringSlice(flags.ConsensusPeers.Name), PeersFile: node.Path(flags.ConsensusPeersFile.Name)}
	n.Peers = agreement.AllPeers
	n.Follower = node.Bool(flags.Follower.Name)
	if n.Set, err = operators.LoadGenesis(node.Path(flags.Operators.Name)); err != nil {
		return fmt.Errorf("--%s: %w", flags.Operators.Name, err)
	}
	dir := cmp.Or(node.Path(flags.DataDir.Name), filepath.Join(node.String(snflags.DataDirFlag.Name), "shared-sequencer"))
	if err := owner.Check(dir); err != nil {
		return err
	}
	if n.Caller, err = handover.ReadIdentity(config.ConsensusDir(dir)); err != nil {
		return err
	}
	n.Dir = handover.Dir(dir)
	n.Past, err = n.Dir.Past(n.Set.ID())
	return err
}

func (a *app) handOver(c *cli.Context) error {
	n, err := readSwitchingNode(c, c.Args().Slice())
	if err != nil {
		return err
	}
	if !n.IsFirst() {
		return fmt.Errorf("this node is not the first operator, whose node ID is %s: run take-over here, with what hand-over prints there", n.First)
	}
	lock, err := a.lockHandover(c.Context, string(n.Dir))
	if err != nil {
		return err
	}
	defer lock.Close()
	if c.Bool(abandonFlag.Name) {
		return a.abandon(c, n)
	}
	issued, err := n.HandOver(c.Context, clock.SystemClock, func() error { return a.checkBeforeStop(c) })
	if err != nil {
		return err
	}
	for _, r := range issued.LeftOut {
		fmt.Fprintf(a.Err, "Peer %s cannot join with this output (%s): run hand-over again once it stands by.\n", r.Peer, r.Err)
	}
	fmt.Fprintln(a.Err, "This operator has stopped. Run take-over with this output at every node, and here too. Until a node has joined, hand-over --abandon resumes the chains.")
	return a.PrintJSON(issued.Handover)
}

func (a *app) checkBeforeStop(c *cli.Context) error {
	opts := preflight.Options{Online: true, Timeout: c.Duration(timeoutFlag.Name), Getenv: os.Getenv}
	found := preflight.Check(c.Context, c.Args().Slice(), opts)
	mistakes := slices.DeleteFunc(found, func(f preflight.Finding) bool { return !isMistake(f) })
	for _, f := range mistakes {
		printFinding(a.Err, f)
	}
	if len(mistakes) > 0 && !c.Bool(regardlessFlag.Name) {
		return errors.New("nothing is stopped: correct these errors, and run the command again")
	}
	return c.Err()
}

func (a *app) abandon(c *cli.Context, n *switchingNode) error {
	override := c.Bool(regardlessFlag.Name)
	if err := n.Abandon(c.Context, override); err != nil {
		return err
	}
	if override {
		fmt.Fprintln(a.Err, "This operator sequences alone again, until op-node's next start. Delete what hand-over has printed: nodes that have not answered can still join with it.")
	} else {
		fmt.Fprintln(a.Err, "This operator sequences alone again. What hand-over has printed is void.")
	}
	return nil
}

func (a *app) takeOver(c *cli.Context) error {
	args := c.Args().Tail()
	if len(args) > 0 && args[0] == "--" {
		args = args[1:]
	} else if len(args) > 0 || c.NArg() == 0 {
		return usageError("expected all flags first, then %s", c.Command.ArgsUsage)
	}
	n, err := readSwitchingNode(c, args)
	if err != nil {
		return err
	}
	h, err := a.readHandover(c.Args().First(), n.Set)
	if err != nil {
		return err
	}
	if n.Past == handover.Joined {
		fmt.Fprintln(a.Out, "This node is a part of the set already.")
		return nil
	}
	lock, err := a.lockHandover(c.Context, string(n.Dir))
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := n.TakeOver(c.Context, h); err != nil {
		return err
	}
	if n.Sequences() {
		fmt.Fprintln(a.Out, "Now restart op-node, and its clients if init has changed their settings.")
	} else {
		fmt.Fprintln(a.Out, "op-node joins the set as soon as it has these blocks. Until then, status says what it waits for.")
	}
	return nil
}

func (a *app) readHandover(path string, set *operators.Genesis) (*handover.Handover, error) {
	read := func() ([]byte, error) { return input.File(path, handover.MaxBytes) }
	if path == "-" {
		read = func() ([]byte, error) { return input.Read(a.In, handover.MaxBytes) }
	}
	data, err := read()
	if err != nil {
		return nil, err
	}
	h, err := handover.Decode(data, set)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return h, nil
}
