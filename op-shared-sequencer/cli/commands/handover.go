package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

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
	abandonFlag    = &cli.BoolFlag{Name: "abandon", Usage: "Sequence alone again. Only if you have given the hand-over to nobody."}
	regardlessFlag = &cli.BoolFlag{Name: "force", Usage: "Go on in spite of errors of the check. With --abandon: unless a node has joined the set."}
)

// stopPatience is how long op-node may take to end its open slot.
const stopPatience = 30 * time.Second

func (a *app) handOverCommand() *cli.Command {
	return &cli.Command{
		Name: "hand-over", Usage: "as a solo operator, check the new set, stop sequencing for good, and print the last blocks", ArgsUsage: "[-- <op-node's flags>]",
		Description: "It stops nothing unless check-config --online passes here, which asks every other operator. Run again, it prints the same blocks.",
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
type switchingNode struct {
	dir       handover.Dir
	agreement config.Agreement
	identity  handover.Identity
	past      handover.Past
}

func (n *switchingNode) isFirst() bool { return n.identity.NodeID() == n.agreement.TakeOverFrom }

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
	n := new(switchingNode)
	node := &cli.App{Flags: flags.ForApp(chains), Action: n.read, Writer: io.Discard, ErrWriter: io.Discard, ExitErrHandler: func(*cli.Context, error) {}}
	return n, node.RunContext(c.Context, args)
}

func (n *switchingNode) read(node *cli.Context) (err error) {
	a := &n.agreement
	a.TakeOverFrom = strings.TrimSpace(node.String(flags.TakeOverFrom.Name))
	if a.TakeOverFrom == "" {
		return fmt.Errorf("op-node's settings lack --%s: expected --dir with those that init writes from the card of the first operator's init --hand-over", flags.TakeOverFrom.Name)
	}
	a.Peers = node.StringSlice(flags.ConsensusPeers.Name)
	a.PeersFile = node.Path(flags.ConsensusPeersFile.Name)
	if a.Operators, err = operators.LoadGenesis(node.Path(flags.Operators.Name)); err != nil {
		return fmt.Errorf("--%s: %w", flags.Operators.Name, err)
	}
	dir := cmp.Or(node.Path(flags.DataDir.Name), filepath.Join(node.String(snflags.DataDirFlag.Name), "shared-sequencer"))
	if err := owner.Check(dir); err != nil {
		return err
	}
	if n.identity, err = handover.ReadIdentity(config.ConsensusDir(dir)); err != nil {
		return err
	}
	n.dir = handover.Dir(dir)
	n.past, err = n.dir.Past(a.Operators.ID())
	return err
}

func (a *app) handOver(c *cli.Context) error {
	n, err := readSwitchingNode(c, c.Args().Slice())
	switch {
	case err != nil:
		return err
	case !n.isFirst():
		return fmt.Errorf("this node is not the first operator, whose node ID is %s: run take-over here, with what hand-over prints there", n.agreement.TakeOverFrom)
	case c.Bool(abandonFlag.Name):
		return a.abandon(c, n)
	}
	stopped, err := n.dir.StopRequested()
	if err != nil {
		return err
	}
	if !stopped {
		if err := a.checkBeforeStop(c, n); err != nil {
			return err
		}
		if err := n.dir.RequestStop(); err != nil {
			return errors.Join(err, n.dir.Withdraw())
		}
	}
	h, err := n.awaitStop(c.Context)
	if err != nil && !stopped { // so nobody has any blocks
		return errors.Join(fmt.Errorf("%w. This operator goes on sequencing", err), n.dir.Withdraw())
	}
	if err != nil {
		return err
	}
	fmt.Fprintln(a.Err, "The chains have stopped. Run take-over with this output at every node, and here too. Until you hand it out, hand-over --abandon resumes them.")
	return a.PrintJSON(h)
}

func (a *app) checkBeforeStop(c *cli.Context, n *switchingNode) error {
	if n.past == handover.Joined {
		return errors.New("this node is a part of the set already")
	}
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

func (n *switchingNode) awaitStop(ctx context.Context) (*handover.Handover, error) {
	ctx, cancel := context.WithTimeout(ctx, stopPatience)
	defer cancel()
	for {
		last, err := n.dir.Last()
		if err != nil {
			return nil, err
		}
		if last != nil {
			h := &handover.Handover{Set: n.agreement.Operators.ID(), Blocks: last}
			return h, h.Check(n.agreement.Operators)
		}
		if clock.SystemClock.SleepCtx(ctx, handover.PollInterval) != nil {
			return nil, fmt.Errorf("op-node has not stated its last blocks in %s: it has to be of this release, and status has to show every chain as ready", n.dir)
		}
	}
}

// abandon refuses if a node may have the hand-over: with it, a quorum would go on beside this operator.
func (a *app) abandon(c *cli.Context, n *switchingNode) error {
	const (
		wayBack = "finish the switch, and then see \"Back to one operator\" in docs/adopting.md"
		orForce = wayBack + ". Add --force only if no quorum can begin with it"
	)
	received, err := n.dir.Received()
	sure := c.Bool(regardlessFlag.Name)
	switch {
	case err != nil:
		return err
	case n.past == handover.Joined:
		return errors.New("this node has joined the set: " + wayBack)
	case received != nil && !sure:
		return errors.New("take-over has run here: " + orForce)
	}
	peers, err := n.agreement.AllPeers()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(timeoutFlag.Name))
	defer cancel()
	for _, r := range n.identity.Ask(ctx, n.agreement.Operators, peers) {
		switch {
		case r.RunsSet:
			return fmt.Errorf("peer %s has joined the set: %s", r.Peer, wayBack)
		case sure:
		case r.Err != nil:
			return fmt.Errorf("peer %s may have the hand-over, as it does not say otherwise (%w): add --force if you have given it to nobody", r.Peer, r.Err)
		case r.Greeting.Received:
			return fmt.Errorf("peer %s has the hand-over: %s", r.Peer, orForce)
		}
	}
	if err := n.dir.Withdraw(); err != nil {
		return err
	}
	fmt.Fprintln(a.Err, "This operator sequences alone again. Delete what hand-over has printed.")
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
	h, err := a.readHandover(c.Args().First(), n.agreement.Operators)
	if err != nil {
		return err
	}
	if n.past == handover.Joined {
		fmt.Fprintln(a.Out, "This node is a part of the set already.")
		return nil
	}
	next := "op-node joins the set as soon as it has these blocks. Until then, status says what it waits for."
	if n.isFirst() && n.past == handover.SequencedAlone {
		next = "Now restart op-node, and its clients if init has changed their settings."
		last, err := n.dir.Last()
		if err != nil {
			return err
		}
		if !maps.Equal(last, h.Blocks) {
			return errors.New("this operator has not stopped after these blocks: run hand-over again, and give the others only its new output")
		}
	}
	if err := n.dir.Receive(h); err != nil {
		return err
	}
	fmt.Fprintln(a.Out, next)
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
