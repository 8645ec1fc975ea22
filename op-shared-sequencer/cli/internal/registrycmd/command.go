// Package registrycmd is `op-shared-sequencer registry`. A command that changes something makes a plan, whose calls are
// simulated, and then sent with a key or written for a Safe.
package registrycmd

import (
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
)

// Flags of all commands, and of all that send.
var (
	l1Flag       = &cli.StringFlag{Name: "l1", Usage: "URL of L1's RPC.", DefaultText: "that of the operator in --dir", EnvVars: program.EnvVars("l1")}
	registryFlag = &cli.StringFlag{Name: "registry", Usage: "Address of the operator registry, or the file of deploy --out. To send a bond you need it, unless --rpc is the operator in --dir.", DefaultText: "ask --rpc", EnvVars: program.EnvVars("registry")}
	timeoutFlag  = &cli.DurationFlag{Name: program.TimeoutFlag.Name, Usage: "How long to wait for the answers, and for each transaction.", Value: 3 * time.Minute, EnvVars: program.TimeoutFlag.EnvVars}
	keyFlag      = &cli.PathFlag{Name: "key-file", Usage: "File with the private key of the account that sends on L1: hex, or protected.", TakesFile: true, EnvVars: program.EnvVars("key-file")}
	passwordFlag = &cli.PathFlag{Name: "password-file", Usage: "File whose first line is the password of that key. Without it, the command asks on a terminal.", TakesFile: true, EnvVars: program.EnvVars("password-file")}
	safeFlag     = &cli.StringFlag{Name: "safe", Usage: "Instead of --key-file: send nothing, and print the calls of the Safe at this address, as a file for its Transaction Builder."}
	yesFlag      = &cli.BoolFlag{Name: "yes", Usage: "Confirm what cannot be undone."}
)

// KeyReader reads the key at a path that a flag has named. Without a file it may ask for the password.
type KeyReader func(flag, path, passwordFile string) (keys.Key, error)

// Supporter approves an amendment of a set with an operator's key, and proposes it if need be.
type Supporter func(c *cli.Context, set common.Hash, key keys.Key, assignments ...string) error

type app struct {
	program.Env
	readKey KeyReader
	support Supporter
}

// New returns the command.
func New(env program.Env, readKey KeyReader, support Supporter) *cli.Command {
	a := &app{env, readKey, support}
	const operator, chain = "<operator's address>", "<chain ID>"
	return &cli.Command{
		Name: "registry", Usage: "manage bonds, pay and chains in the operator registry on L1",
		Description: "An operator's card can stand for its address.",
		Subcommands: []*cli.Command{
			a.command("show", "show the terms, the chains, and each operator's bond and pay", "", show, program.JSONFlag, artifactsFlag),
			a.sending("deploy", "deploy a registry for the set that --rpc belongs to", "", deploy, deployFlags...),
			a.sending("deploy-verifier", "deploy a verifier that accepts only certificates that bonds back", "", deployVerifier, artifactsFlag),
			a.sending("allow", "let operators join (for the registry's owner)", operator+"...", allow),
			a.sending("disallow", "take an operator off the allow-list; an active one has to leave", operator, disallow, yesFlag),
			a.sending("open", "let anybody join, for good", "", open, yesFlag),
			a.sending("list-chain", "name a chain's SystemConfig; once it is listed, only its owner can name another", chain+" <SystemConfig's address>", listChain, yesFlag),
			a.sending("opt-in", "ask the set to sequence a chain (for the owner of its SystemConfig)", chain, setChain(true)),
			a.sending("opt-out", "ask the set to stop sequencing a chain", chain, setChain(false)),
			a.sending("share", "create or print the address that shares a chain's fees with the operators", "", share, recipientFlag, percentFlag, shareChainFlag, artifactsFlag),
			a.command("consent", "print an operator's consent to a holder, for join on another machine", "", printConsent, append([]cli.Flag{holderFlag}, operatorFlags...)...),
			a.sending("join", "post an operator's bond; the sender becomes its holder", "", join, append([]cli.Flag{bondFlag, adoptFlag, consentFlag}, operatorFlags...)...),
			a.sending("update", "add to an operator's bond, or change where its node is (for the holder)", operator, update, addFlag, movedFlag),
			a.sending("replace", "move an operator's bond to new keys (for the holder)", operator, replace, append([]cli.Flag{consentFlag}, operatorFlags...)...),
			a.sending("leave", "ask the set to remove an operator", operator, leave),
			a.sending("revoke", "end an operator's consent to a holder, for good (with the operator key)", "<holder's address>", revoke, yesFlag),
			a.sending("withdraw", "take the next step towards a bond's return, or say how long to wait", operator, withdraw, toFlag),
			a.sending("claim", "distribute the pot if that is due, and pay out what is owed", "", claim, payeeFlag, payToFlag, artifactsFlag),
			a.sending("slash", "submit evidence that operators have signed twice", "", slash, evidenceFlag, calldataFlag, yesFlag),
		},
	}
}

func (a *app) command(name, usage, args string, action func(*run) error, flags ...cli.Flag) *cli.Command {
	own := []cli.Flag{registryFlag}
	if name == "deploy" {
		own = nil
	}
	return &cli.Command{
		Name: name, Usage: usage, ArgsUsage: args,
		Flags: program.FlagSet(slices.Concat(flags, own, []cli.Flag{l1Flag, program.RPCFlag, timeoutFlag})...),
		Action: func(c *cli.Context) error {
			r := &run{app: a, c: c}
			defer r.close()
			if err := r.checkArgs(); err != nil {
				return err
			}
			return explain(action(r))
		},
	}
}

func (a *app) sending(name, usage, args string, planner func(*run) (*plan, error), flags ...cli.Flag) *cli.Command {
	return a.command(name, usage, args, func(r *run) error {
		if err := r.readSender(); err != nil {
			return err
		}
		p, err := planner(r)
		if err != nil {
			return err
		}
		if err := r.carryOut(p); err != nil || p.finish == nil {
			return err
		}
		return p.finish()
	}, slices.Concat(flags, []cli.Flag{keyFlag, passwordFlag, safeFlag})...)
}
