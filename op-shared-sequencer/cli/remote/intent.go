package remote

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/abis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

var signerKeyFlag = &cli.PathFlag{Name: senderKeyFlag.Name, Usage: "File with the private key of the intent's user or payer, hex or protected.", TakesFile: true, EnvVars: senderKeyFlag.EnvVars}

var (
	sponsorFlag = &cli.BoolFlag{Name: "sponsor", Usage: "Sign as the payer, and not as the user. Needs --max-fee."}
	maxFeeFlag  = &cli.StringFlag{Name: "max-fee", Usage: "The most ether that the intent may cost.", DefaultText: "the file's fee, or else " + defaultMaxFee + "; a sponsor has none"}
)

var defaultMaxFee = input.FormatEther(big.NewInt(client.DefaultMaxFee))

func (a *app) intentCommand() *cli.Command {
	const file = "[<file>|-]"
	return &cli.Command{
		Name: "intent", Usage: "simulate, sign and send synchronous calls",
		Subcommands: []*cli.Command{
			{Name: "simulate", Usage: "show an intent's results, chains, gas, fee and calls, without any effect", ArgsUsage: file,
				Description: "Exit code 1 if the intent would fail.",
				Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag), Action: a.simulateIntent},
			{Name: "sign", Usage: "fill in what an intent lacks, sign it, and print it as JSON", ArgsUsage: file,
				Description: "Missing chains, gas, fee, nonce and deadline come from a simulation. An intent that has them all needs no operator.",
				Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, signerKeyFlag, senderPasswordFlag, sponsorFlag, maxFeeFlag), Action: a.signIntent},
			{Name: "send", Usage: "send an intent; with a key, sign it first", ArgsUsage: file,
				Description: "From then on it is a bundle. The exit codes are those of bundle send.",
				Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag, waitFlag, safeFlag, waitTimeFlag, signerKeyFlag, senderPasswordFlag, sponsorFlag, maxFeeFlag), Action: a.sendIntent},
			{Name: "enable", Usage: "have a key's account execute its intents of version 2, by EIP-7702",
				Flags:  program.FlagSet(chainRPCFlag, minedTimeFlag, program.JSONFlag, signerKeyFlag, senderPasswordFlag, userKeyFlag, userPasswordFlag, replaceFlag, maxTipsFlag),
				Action: a.enableIntents},
			{Name: "deposit", Usage: "add to the sender's deposit for the fees of intents of version 2", ArgsUsage: "<ether>",
				Flags: program.FlagSet(chainRPCFlag, minedTimeFlag, program.JSONFlag, signerKeyFlag, senderPasswordFlag, maxTipsFlag), Action: a.deposit},
		},
	}
}

// readIntent leaves a fee or nonce that is not named nil: zero is a value of both.
func (a *app) readIntent(c *cli.Context) (*intent.Intent, error) {
	data, name, err := a.readInput(c)
	if err != nil {
		return nil, err
	}
	in := new(intent.Intent)
	var named struct{ Fee, Nonce *json.RawMessage }
	if err = in.UnmarshalJSON(data); err == nil {
		data, _ = input.Text(data) // no error: the intent was read from it
		err = json.Unmarshal(data, &named)
	}
	if err != nil {
		return nil, program.UsageError(`%s: not an intent: %w: expected {"user":"0x…","calls":[{"chainId":901,"to":"0x…","data":"0x…"}]}`, name, err)
	}
	if named.Fee == nil {
		in.Fee = nil
	}
	if named.Nonce == nil {
		in.Nonce = nil
	}
	return in, nil
}

func (a *app) simulateIntent(c *cli.Context) error {
	in, err := a.readIntent(c)
	if err != nil {
		return err
	}
	return program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
		sim, err := operator.SimulateIntent(ctx, in, client.SimulateOptions{Trace: true})
		if err != nil {
			return program.CallError(err)
		}
		a.warn(sim.Warnings)
		err = a.Print(c, sim, func(w io.Writer) error { return writeIntentSimulation(w, sim) })
		if err == nil && !sim.Success {
			return program.ExitWith(program.ExitFailed)
		}
		return err
	})
}

func writeIntentSimulation(w io.Writer, sim *client.IntentSimulation) error {
	if sim.Success {
		fmt.Fprintf(w, "would be executed in slot %d\n  chains %d  gas %d  fee %d wei\n", uint64(sim.Slot), sim.Chains, uint64(sim.Gas), sim.Fee.ToInt())
	} else {
		fmt.Fprintf(w, "would fail in slot %d\n", uint64(sim.Slot))
	}
	for i, result := range sim.Results {
		fmt.Fprintf(w, "  call %d returns %s\n", i, result)
	}
	abis.WriteCalls(w, sim.Trace)
	abis.WriteBudget(w, sim.Budget)
	return writeItems(w, nil, sim.Failure)
}

func (a *app) signIntent(c *cli.Context) error {
	if c.Path(signerKeyFlag.Name) == "" {
		return program.UsageError("--%s: missing: expected the key of the intent's user or payer", signerKeyFlag.Name)
	}
	in, err := a.signedIntent(c)
	if err != nil {
		return err
	}
	out := json.NewEncoder(a.Out)
	out.SetIndent("", "  ")
	return out.Encode(in)
}

func (a *app) sendIntent(c *cli.Context) error {
	if err := checkWait(c); err != nil {
		return err
	}
	in, err := a.signedIntent(c)
	if err != nil {
		return err
	}
	// A contract may accept an empty signature, which the file then has as "0x".
	switch {
	case in.Signature == nil:
		return program.UsageError("the intent is not signed by its user %s: give --%s, or use intent sign", in.User, signerKeyFlag.Name)
	case in.PayerSignature == nil && in.Payer != in.User:
		return program.UsageError("the intent is not signed by its payer %s: give --%s with --%s, or use intent sign", in.Payer, signerKeyFlag.Name, sponsorFlag.Name)
	}
	return a.send(c, func(ctx context.Context, operator *client.Client) (*client.SendResult, error) {
		sent, err := operator.SendIntent(ctx, in)
		return sent, program.CallError(err)
	})
}

// signedIntent reads an intent, and signs it if there is a key.
func (a *app) signedIntent(c *cli.Context) (*intent.Intent, error) {
	in, err := a.readIntent(c)
	switch hasKey := c.Path(signerKeyFlag.Name) != ""; {
	case err != nil:
		return nil, err
	case !hasKey && c.IsSet(maxFeeFlag.Name):
		return nil, program.UsageError("--%s: only with --%s, as it limits what that key signs", maxFeeFlag.Name, signerKeyFlag.Name)
	case !hasKey:
		return in, nil
	}
	key, err := readSenderKey(c)
	if err != nil {
		return nil, err
	}
	return in, a.sign(c, in, key)
}

func (a *app) sign(c *cli.Context, in *intent.Intent, key *ecdsa.PrivateKey) error {
	if err := checkRole(c, in, crypto.PubkeyToAddress(key.PublicKey)); err != nil {
		return err
	}
	maxFee, err := etherOf(c, maxFeeFlag)
	if err != nil {
		return err
	}
	maxFee = cmp.Or(maxFee, in.Fee, big.NewInt(client.DefaultMaxFee))
	if err := a.complete(c, in, maxFee); err != nil {
		return err
	}
	if err := in.CheckFee(maxFee); err != nil {
		return feeError(err)
	}
	if c.Bool(sponsorFlag.Name) {
		err = in.Sponsor(key, maxFee)
	} else {
		err = in.Sign(key)
	}
	if err != nil {
		return program.UsageError("%w", err)
	}
	return nil
}

// checkRole has the flags, and never the file, decide whether a key signs as the user or as the payer.
func checkRole(c *cli.Context, in *intent.Intent, signer common.Address) error {
	sponsors := c.Bool(sponsorFlag.Name)
	switch {
	case signer != in.User && signer != in.Payer:
		return program.UsageError("--%s: the key is of %s: expected that of the intent's user %s, or of its payer", signerKeyFlag.Name, signer, in.User)
	case sponsors && !c.IsSet(maxFeeFlag.Name), !sponsors && signer != in.User:
		return program.UsageError("a payer signs with --%s, and names the most ether that it pays in --%s (changelog of v0.2.0, step 2 for apps)", sponsorFlag.Name, maxFeeFlag.Name)
	}
	return nil
}

// complete fills in what an intent lacks.
func (a *app) complete(c *cli.Context, in *intent.Intent, maxFee *big.Int) error {
	complete := len(in.Chains) > 0 && in.Gas != 0 && in.Fee != nil && in.Nonce != nil && in.Deadline != 0
	// Any change would void the signature of the other party.
	if complete || len(in.Signature)+len(in.PayerSignature) > 0 {
		return nil
	}
	return program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
		sim, err := operator.PrepareIntentUpTo(ctx, in, maxFee)
		if sim == nil {
			return program.CallError(err)
		}
		a.warn(sim.Warnings)
		switch {
		case errors.Is(err, intent.ErrFeeTooHigh):
			return feeError(errors.Unwrap(err)) // without its advice for Go programs
		case err != nil:
			return program.Exit(program.ExitFailed, err)
		}
		return nil
	})
}

func feeError(err error) error {
	return program.Exit(program.ExitFailed, fmt.Errorf("%w: raise --%s to pay that (changelog of v0.2.0, step 3 for apps)", err, maxFeeFlag.Name))
}

// etherOf returns a flag's amount in wei, or nil if it is not set.
func etherOf(c *cli.Context, flag *cli.StringFlag) (wei *big.Int, err error) {
	if !c.IsSet(flag.Name) {
		return nil, nil
	}
	if wei, err = input.ParseEther(c.String(flag.Name)); err != nil {
		return nil, program.UsageError("--%s: %w", flag.Name, err)
	}
	return wei, nil
}

// writeIntent writes what a bundle's user has signed, if it stands for an intent.
func writeIntent(w io.Writer, in *intent.Intent) {
	if in == nil {
		return
	}
	fmt.Fprintf(w, "  intent of %s  chains %d  gas %d  fee %d wei", in.User, in.Chains, in.Gas, in.Fee)
	if in.Payer != in.User {
		fmt.Fprintf(w, " from %s", in.Payer)
	}
	if in.Version != 0 {
		fmt.Fprintf(w, "  version %d", in.Version)
	}
	fmt.Fprintf(w, "  nonce %d  deadline %d\n", in.Nonce, in.Deadline)
	for i, call := range in.Calls {
		fmt.Fprintf(w, "  call %d  chain %d  %s\n", i, call.ChainID, abis.DescribeTarget(call.To, call.Data, call.Value))
	}
}
