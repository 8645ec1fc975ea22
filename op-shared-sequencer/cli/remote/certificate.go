package remote

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

const maxTrustFile = 1 << 10

var (
	trustFlag  = &cli.StringFlag{Name: "trust", Usage: "File with the signers to trust, as \"certificate trust\" prints it.", EnvVars: program.EnvVars("trust")}
	heightFlag = &cli.StringFlag{Name: "height", Usage: "Height to verify."}
	slotFlag   = &cli.StringFlag{Name: "slot", Usage: "Slot whose seal to verify."}
	hashFlag   = &cli.StringFlag{Name: "bundle", Usage: "Hash of a bundle whose receipts to verify."}
	txFlag     = &cli.StringFlag{Name: "tx", Usage: "Hash of a transaction whose receipt to verify."}
	chainFlag  = &cli.StringFlag{Name: "chain", Usage: "Chain ID of --tx."}
)

func (a *app) certificateCommand() *cli.Command {
	return &cli.Command{
		Name: "certificate", Usage: "verify confirmations without trusting the operator that serves them",
		Subcommands: []*cli.Command{
			{Name: "trust", Usage: "print the current signers for --trust, as this operator reports them",
				Flags: program.FlagSet(program.RPCFlag, program.TimeoutFlag), Action: a.printTrust},
			{Name: "verify", Usage: "verify the newest certificate, or that of a height, slot, bundle or transaction",
				Description: "Exit code 0 if the answer is proven, also for a transaction that reverted; 1 if it is not, or if there is no certificate.",
				Flags:       program.FlagSet(program.RPCFlag, program.TimeoutFlag, program.JSONFlag, trustFlag, heightFlag, slotFlag, hashFlag, txFlag, chainFlag), Action: a.verifyCertificate},
			{Name: "compare", Usage: "find who has signed two certificates that conflict, and print the calldata that slashes each", ArgsUsage: "<file> <file>",
				Description: "A file has a result of sharedseq_certificate. Exit code 0 if the two prove nothing, 4 if they are evidence.",
				Flags:       program.FlagSet(program.JSONFlag), Action: a.compareCertificates},
		},
	}
}

func (a *app) printTrust(c *cli.Context) error {
	if err := program.OnlyFlags(c); err != nil {
		return err
	}
	return program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
		answer, err := operator.WaitCertificate(ctx, client.CertificateArgs{})
		if err != nil {
			return program.CallError(err)
		}
		return a.PrintJSON(answer.Certificate.Signers.Trust(answer.Certificate.Statement.Set))
	})
}

func (a *app) verifyCertificate(c *cli.Context) error {
	args, err := certificateArgs(c)
	if err != nil {
		return err
	}
	trust, err := readTrust(c.String(trustFlag.Name))
	if err != nil {
		return program.UsageError("--trust: %w: expected a file with the output of `certificate trust`", err)
	}
	return program.WithClient(c, client.Dial, func(ctx context.Context, operator *client.Client) error {
		v, err := operator.VerifiedCertificate(ctx, trust, args)
		if errors.Is(err, client.ErrUnproven) {
			return err
		} else if err != nil {
			return program.CallError(err)
		}
		return a.Print(c, v, func(w io.Writer) error {
			s := &v.Statement
			for _, b := range s.Blocks {
				fmt.Fprintf(w, "chain %d: block %d is %s, with %d transactions\n", b.ChainID, b.Number, b.State, b.Transactions)
			}
			for _, r := range v.Receipts {
				outcome := map[bool]string{true: "succeeded", false: "reverted"}[r.Success]
				fmt.Fprintf(w, "chain %d: transaction %s %s, with %d logs\n", r.ChainID, r.TxHash, outcome, len(r.Logs))
			}
			_, err := fmt.Fprintf(w, "verified: height %d of slot %d is agreed, after %d changes of the set\n", s.Height, s.Slot, v.Trust.Epoch-trust.Epoch)
			return err
		})
	})
}

func certificateArgs(c *cli.Context) (args client.CertificateArgs, err error) {
	if err := program.OnlyFlags(c); err != nil {
		return args, err
	}
	for name, to := range map[string]**hexutil.Uint64{heightFlag.Name: &args.Height, slotFlag.Name: &args.Slot, chainFlag.Name: &args.ChainID} {
		if c.IsSet(name) {
			n, err := input.ParseNumber(c.String(name))
			if err != nil {
				return args, program.UsageError("--%s: %w", name, err)
			}
			*to = new(hexutil.Uint64(n))
		}
	}
	for name, to := range map[string]**common.Hash{hashFlag.Name: &args.BundleHash, txFlag.Name: &args.TxHash} {
		if c.IsSet(name) {
			*to = new(common.Hash)
			if err := (*to).UnmarshalText([]byte(input.Unquote(c.String(name)))); err != nil {
				return args, program.UsageError("--%s: %w", name, err)
			}
		}
	}
	if err := args.Check(); err != nil {
		return args, program.UsageError("%w", err)
	}
	return args, nil
}

func readTrust(path string) (t client.Trust, err error) {
	if path == "" {
		return t, errors.New("it is missing")
	}
	data, err := input.File(path, maxTrustFile)
	if err == nil {
		err = input.JSON(data, &t)
	}
	if err == nil && (t.Set == common.Hash{} || t.Signers == common.Hash{}) {
		err = errors.New("it names no set or no signers")
	}
	return t, err
}
