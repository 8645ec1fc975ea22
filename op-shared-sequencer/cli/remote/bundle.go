package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/abis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// maxBundleFile is more than an operator accepts, in bytes.
const maxBundleFile = 8 << 20

var (
	waitFlag     = &cli.BoolFlag{Name: "wait", Usage: "Wait until the bundle is executed, or has ended otherwise. The exit code says which.", EnvVars: program.EnvVars("wait")}
	safeFlag     = &cli.BoolFlag{Name: "safe", Usage: "With --wait: wait until the bundle is safe, which means derived from L1 and verified on all its chains.", EnvVars: program.EnvVars("safe")}
	waitTimeFlag = &cli.DurationFlag{Name: "wait-timeout", Usage: "How long --wait waits.", Value: 2 * time.Minute, EnvVars: program.EnvVars("wait-timeout")}
)

func (a *app) bundleCommand() *cli.Command {
	return &cli.Command{
		Name: "bundle", Usage: "send, simulate and look up bundles",
		Subcommands: []*cli.Command{
			{Name: "send", Usage: "send a bundle from a file or from standard input, as JSON of the shape that sharedseq_sendBundle takes", ArgsUsage: "[<file>|-]",
				Description: "Exit code 0 if the bundle was accepted, or with --wait executed; 1 if it was refused or failed, 5 if it expired, 6 if it was undone, 7 if it has not ended after --wait-timeout, 8 if it was cancelled or replaced.",
				Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag, waitFlag, safeFlag, waitTimeFlag, encryptedFlag, senderKeyFlag, senderPasswordFlag, compareFlag, trustOperatorFlag, gasFlag), Action: a.sendBundle},
			{Name: "simulate", Usage: "simulate a bundle on the latest blocks", ArgsUsage: "[<file>|-]",
				Flags: program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag, traceFlag), Action: a.simulateBundle},
			{Name: "status", Usage: "show a bundle's status", ArgsUsage: "<bundle hash>",
				Description: "Exit code 0 if the bundle is executed or safe, 1 if it failed or is not known, 5 if it expired, 6 if it was undone, 7 if it is pending, 8 if it was cancelled or replaced.",
				Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag), Action: a.bundleStatus},
		},
	}
}

// readInput reads the file that the arguments name, or standard input. name is for errors.
func (a *app) readInput(c *cli.Context) (data []byte, name string, err error) {
	if c.NArg() > 1 {
		return nil, "", program.UsageError("%d arguments: expected one file, or - for standard input; flags come before it", c.NArg())
	}
	in, name := a.In, "standard input"
	if path := c.Args().First(); path != "" && path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, "", program.UsageError("%w", err)
		}
		defer f.Close()
		in, name = f, path
	}
	if data, err = input.Read(in, maxBundleFile); err != nil {
		return nil, "", program.UsageError("%s: %w", name, err)
	}
	return data, name, nil
}

func (a *app) readBundle(c *cli.Context) (client.BundleArgs, error) {
	var args client.BundleArgs
	data, name, err := a.readInput(c)
	if err != nil {
		return args, err
	}
	if err := args.UnmarshalJSON(data); err != nil {
		return args, program.UsageError("%s: not a bundle: %w: expected {\"items\":[{\"chainId\":\"0x385\",\"tx\":\"0x…\"},{\"chainId\":\"0x386\",\"relay\":true}]}", name, err)
	}
	return args, nil
}

func (a *app) sendBundle(c *cli.Context) error {
	args, err := a.readBundle(c)
	if err != nil {
		return err
	}
	if err := checkWait(c); err != nil {
		return err
	}
	from, err := sender(c)
	if err != nil {
		return err
	}
	return a.send(c, func(ctx context.Context, operator *client.Client) (*client.SendResult, error) {
		a.warnUnmarked(ctx, operator, args.Items)
		if from != nil {
			return a.sendEncrypted(ctx, c, operator, args, from)
		}
		sent, err := operator.SendBundle(ctx, args)
		if err == nil && sent.Auction != nil && sent.Auction.Warning != "" {
			a.warn([]string{sent.Auction.Warning})
		}
		return sent, program.CallError(err)
	})
}

// warnUnmarked names the transactions that could have had a mark. Only who signs them can add one.
func (a *app) warnUnmarked(ctx context.Context, operator *client.Client, items []client.ItemArgs) {
	var unmarked []int
	for i, it := range items {
		if len(it.Tx) > 0 && !mark.In(it.Tx) {
			unmarked = append(unmarked, i)
		}
	}
	if len(unmarked) == 0 || len(items) == 1 {
		return
	}
	if p, err := operator.Protocol(ctx); err == nil && p.Version >= mark.Version {
		fmt.Fprintf(a.Err, "warning: items %v have no mark, so a dishonest leader could run them alone: sign them with the SDK or the Go client\n", unmarked)
	}
}

func (a *app) warn(warnings []string) {
	for _, line := range warnings {
		fmt.Fprintln(a.Err, "warning:", line)
	}
}

func checkWait(c *cli.Context) error {
	if c.Bool(safeFlag.Name) && !c.Bool(waitFlag.Name) {
		return program.UsageError("--%s: only with --%s", safeFlag.Name, waitFlag.Name)
	}
	return nil
}

// send submits something that becomes a bundle, and prints its hash, or with --wait its fate.
func (a *app) send(c *cli.Context, submit func(context.Context, *client.Client) (*client.SendResult, error)) error {
	var sent *client.SendResult
	if err := program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) (err error) {
		sent, err = submit(ctx, operator)
		return err
	}); err != nil {
		return err
	}
	write := func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "%s until slot %d\n", sent.BundleHash, uint64(sent.ExpirySlot))
		return err
	}
	if !c.Bool(waitFlag.Name) {
		return a.Print(c, sent, write)
	}
	if !c.Bool(program.JSONFlag.Name) { // standard output is for the bundle's fate
		_ = write(a.Err)
	}
	return a.waitForBundle(c, sent.BundleHash)
}

func (a *app) waitForBundle(c *cli.Context, hash common.Hash) error {
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(waitTimeFlag.Name))
	defer cancel()
	operator, err := program.Dial(ctx, c, client.Dial)
	if err != nil {
		return err
	}
	defer operator.Close()
	wait := operator.WaitBundle
	if c.Bool(safeFlag.Name) {
		wait = operator.WaitBundleFinal
	}
	status, err := wait(ctx, hash)
	if errors.Is(err, context.DeadlineExceeded) {
		return program.Exit(program.ExitPending, fmt.Errorf("%w: ask again with bundle status %s", err, hash))
	}
	if err != nil {
		return program.CallError(err)
	}
	return a.printBundle(ctx, c, operator, status)
}

func (a *app) bundleStatus(c *cli.Context) error {
	var hash common.Hash
	if c.NArg() != 1 || hash.UnmarshalText([]byte(c.Args().First())) != nil {
		return program.UsageError("which bundle: expected its hash, 0x and 64 hex digits")
	}
	return program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
		status, err := operator.BundleStatus(ctx, hash)
		if err != nil {
			return program.CallError(err)
		}
		return a.printBundle(ctx, c, operator, status)
	})
}

// printBundle prints a bundle's status. The exit code depends on its state.
func (a *app) printBundle(ctx context.Context, c *cli.Context, operator *client.Client, status *client.BundleStatus) error {
	err := a.Print(c, status, func(w io.Writer) error {
		fmt.Fprintf(w, "%s %s", status.BundleHash, status.State)
		if status.Slot != nil {
			fmt.Fprintf(w, " in slot %d", uint64(*status.Slot))
		}
		fmt.Fprintln(w)
		writeEncrypted(w, status.Encrypted)
		// The status stands without it: an operator shows no bundle that has not run.
		if sent, err := operator.Bundle(ctx, status.BundleHash); err == nil {
			writeIntent(w, sent.Intent)
		}
		return writeItems(w, status.Items, status.Failure)
	})
	if code := bundleExitCode(status.State); err == nil && code != program.ExitOK {
		return program.ExitWith(code)
	}
	return err
}

func bundleExitCode(s client.State) int {
	switch s {
	case client.Executed, client.Safe:
		return program.ExitOK
	case client.Expired:
		return program.ExitExpired
	case client.Undone:
		return program.ExitUndone
	case client.Pending:
		return program.ExitPending
	case client.Cancelled, client.Replaced:
		return program.ExitCancelled
	default:
		return program.ExitFailed
	}
}

func (a *app) simulateBundle(c *cli.Context) error {
	args, err := a.readBundle(c)
	if err != nil {
		return err
	}
	return program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
		simulate := operator.SimulateBundle
		if c.Bool(traceFlag.Name) {
			simulate = operator.TraceBundle
		}
		sim, err := simulate(ctx, args)
		if err != nil {
			return program.CallError(err)
		}
		a.warn(sim.Warnings)
		err = a.Print(c, sim, func(w io.Writer) error {
			result := "would fail"
			if sim.Success {
				result = "would be executed"
			}
			fmt.Fprintf(w, "%s in slot %d\n", result, uint64(sim.Slot))
			for _, b := range sim.Budgets {
				fmt.Fprintf(w, "remote calls of item %d\n", uint64(b.Item))
				abis.WriteBudget(w, &b.Budget)
			}
			return writeItems(w, sim.Items, sim.Failure)
		})
		if err == nil && !sim.Success {
			return program.ExitWith(program.ExitFailed)
		}
		return err
	})
}

// writeItems writes the results of a bundle's transactions, and why the bundle failed if it did.
func writeItems(w io.Writer, items []client.Item, failure *client.Failure) error {
	if len(items) == 0 && failure != nil && len(failure.Items) > 0 {
		fmt.Fprintln(w, "  rolled back:")
		items = failure.Items
	}
	for _, it := range items {
		result := "succeeded"
		if it.Status != 1 {
			result = "reverted: " + it.RevertReason
		}
		if _, err := fmt.Fprintf(w, "  item %d  chain %d  block %d  %s  gas %d  %s\n", it.Item, it.ChainID, it.BlockNumber, it.TxHash, it.GasUsed, result); err != nil {
			return err
		}
		if it.Trace != nil {
			abis.WriteCalls(w, []client.Frame{*it.Trace})
		}
	}
	if failure == nil {
		return nil
	}
	where := ""
	if failure.Item != nil {
		where += fmt.Sprintf("item %d: ", uint64(*failure.Item))
	}
	if failure.ChainID != nil {
		where += fmt.Sprintf("chain %d: ", uint64(*failure.ChainID))
	}
	_, err := fmt.Fprintf(w, "  why: %s%s\n", where, failure.Reason)
	return err
}
