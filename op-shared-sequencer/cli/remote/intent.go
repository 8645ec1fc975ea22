package remote

import (
	"context"
	"crypto/ecdsa"
	"encoding/json"
	"fmt"
	"io"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/abis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

var signerKeyFlag = &cli.PathFlag{Name: senderKeyFlag.Name, Usage: "File with the private key of the intent's user or payer, hex or protected.", TakesFile: true, EnvVars: senderKeyFlag.EnvVars}

var sponsorFlag = &cli.BoolFlag{Name: "sponsor", Usage: "Sign only as the payer: refuse an intent that names the key as its user."}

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
				Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, signerKeyFlag, senderPasswordFlag, sponsorFlag), Action: a.signIntent},
			{Name: "send", Usage: "send an intent; with a key, sign it first", ArgsUsage: file,
				Description: "From then on it is a bundle. The exit codes are those of bundle send.",
				Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag, waitFlag, safeFlag, waitTimeFlag, signerKeyFlag, senderPasswordFlag, sponsorFlag), Action: a.sendIntent},
			{Name: "enable", Usage: "have a key's account execute its intents of version 2, by EIP-7702",
				Flags:  program.FlagSet(chainRPCFlag, minedTimeFlag, program.JSONFlag, signerKeyFlag, senderPasswordFlag, userKeyFlag, userPasswordFlag, replaceFlag),
				Action: a.enableIntents},
			{Name: "deposit", Usage: "add to the sender's deposit for the fees of intents of version 2", ArgsUsage: "<ether>",
				Flags: program.FlagSet(chainRPCFlag, minedTimeFlag, program.JSONFlag, signerKeyFlag, senderPasswordFlag), Action: a.deposit},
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
		return nil, program.UsageError(`%s: not an intent: %w: expected {"version":2,"user":"0x…","calls":[{"chainId":901,"to":"0x…","data":"0x…"}]}`, name, err)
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
		return program.UsageError("the intent is not signed by its payer %s: give --%s, or use intent sign", in.Payer, signerKeyFlag.Name)
	}
	return a.send(c, func(ctx context.Context, operator *client.Client) (*client.SendResult, error) {
		sent, err := operator.SendIntent(ctx, in)
		return sent, program.CallError(err)
	})
}

// signedIntent reads an intent, and signs it if there is a key.
func (a *app) signedIntent(c *cli.Context) (*intent.Intent, error) {
	in, err := a.readIntent(c)
	if err != nil || c.Path(signerKeyFlag.Name) == "" {
		return in, err
	}
	key, err := readSenderKey(c)
	if err != nil {
		return nil, err
	}
	return in, a.sign(c, in, key)
}

func (a *app) sign(c *cli.Context, in *intent.Intent, key *ecdsa.PrivateKey) error {
	if signer := crypto.PubkeyToAddress(key.PublicKey); signer != in.User && signer != in.Payer {
		return program.UsageError("--%s: the key is of %s: expected that of the intent's user %s, or of its payer", signerKeyFlag.Name, signer, in.User)
	}
	complete := len(in.Chains) > 0 && in.Gas != 0 && in.Fee != nil && in.Nonce != nil && in.Deadline != 0
	// Any change would void the signature of the other party.
	if !complete && len(in.Signature)+len(in.PayerSignature) == 0 {
		if err := program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
			sim, err := operator.PrepareIntent(ctx, in)
			if sim != nil {
				a.warn(sim.Warnings)
			}
			return simulationError(err)
		}); err != nil {
			return err
		}
	}
	sign := in.Sign
	if c.Bool(sponsorFlag.Name) {
		sign = in.Sponsor
	}
	if err := sign(key); err != nil {
		return program.UsageError("%w", err)
	}
	return nil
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
