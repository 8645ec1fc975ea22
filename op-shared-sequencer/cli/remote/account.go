package remote

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

var (
	chainRPCFlag     = &cli.StringFlag{Name: "chain-rpc", Usage: "Ethereum RPC of the home chain.", EnvVars: program.EnvVars("chain-rpc")}
	userKeyFlag      = &cli.PathFlag{Name: "user-key-file", Usage: "File with the key of the account to enable, if the sender is its sponsor.", TakesFile: true}
	userPasswordFlag = &cli.PathFlag{Name: "user-password-file", Usage: "File with the password of that key.", TakesFile: true}
	replaceFlag      = &cli.BoolFlag{Name: "replace", Usage: "Give up the contract that the account delegates to now."}
	maxTipsFlag      = &cli.StringFlag{Name: "max-tips", Usage: "The most ether that the transaction may pay in priority fees.", DefaultText: defaultMaxFee}
	minedTimeFlag    = &cli.DurationFlag{Name: waitTimeFlag.Name, Usage: "How long to wait for the receipt.", Value: waitTimeFlag.Value, EnvVars: waitTimeFlag.EnvVars}
)

func (a *app) enableIntents(c *cli.Context) error {
	if c.NArg() > 0 {
		return program.UsageError("%d arguments: expected none", c.NArg())
	}
	setup := client.AccountSetup{Replace: c.Bool(replaceFlag.Name)}
	var err error
	if setup.User, err = readPayerKey(c); err != nil {
		return err
	}
	setup.Payer = client.KeySigner(setup.User)
	if c.IsSet(userKeyFlag.Name) || c.IsSet(userPasswordFlag.Name) {
		if setup.User, err = readKey(c, userKeyFlag, userPasswordFlag); err != nil {
			return err
		}
	}
	return a.setUp(c, setup)
}

func (a *app) deposit(c *cli.Context) error {
	if c.NArg() != 1 {
		return program.UsageError("%d arguments: expected an amount of ether, such as 0.01; flags come before it", c.NArg())
	}
	wei, err := input.ParseEther(c.Args().First())
	if err != nil {
		return program.UsageError("the amount: %w", err)
	}
	key, err := readPayerKey(c)
	if err != nil {
		return err
	}
	return a.setUp(c, client.AccountSetup{Payer: client.KeySigner(key), Deposit: wei})
}

func readPayerKey(c *cli.Context) (*ecdsa.PrivateKey, error) {
	if c.Path(signerKeyFlag.Name) == "" || c.String(chainRPCFlag.Name) == "" {
		return nil, program.UsageError("expected --%s, and --%s with the key of an account that has ether there", chainRPCFlag.Name, signerKeyFlag.Name)
	}
	return readSenderKey(c)
}

// setUp sends the transaction, and prints its hash once it has had its effect.
func (a *app) setUp(c *cli.Context, setup client.AccountSetup) (err error) {
	if setup.MaxTips, err = etherOf(c, maxTipsFlag); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(minedTimeFlag.Name))
	defer cancel()
	chain, err := ethclient.DialContext(ctx, c.String(chainRPCFlag.Name))
	if err == nil {
		defer chain.Close()
		_, err = chain.ChainID(ctx)
	}
	if err != nil {
		return program.Exit(program.ExitUnreachable, fmt.Errorf("--%s: %w", chainRPCFlag.Name, err))
	}
	tx, err := setup.Transaction(ctx, chain)
	switch {
	case errors.Is(err, client.ErrDelegated):
		return fmt.Errorf("%w: give --%s to give that up", err, replaceFlag.Name)
	case errors.Is(err, intent.ErrFeeTooHigh):
		return fmt.Errorf("%w: raise --%s to pay that (changelog of v0.2.0, step 3 for apps)", errors.Unwrap(err), maxTipsFlag.Name)
	case err != nil:
		return err
	}
	if err := chain.SendTransaction(ctx, tx); err != nil {
		return fmt.Errorf("sending transaction %s: %w", tx.Hash(), err)
	}
	for {
		done, err := tookEffect(ctx, chain, tx, setup.User)
		if err == nil && !done {
			return fmt.Errorf("transaction %s has failed, or the user's nonce has changed meanwhile: try again", tx.Hash())
		} else if err == nil {
			break
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return program.Exit(program.ExitPending, fmt.Errorf("waiting for transaction %s: %w", tx.Hash(), err))
		}
	}
	return a.Print(c, tx.Hash(), func(w io.Writer) error {
		_, err := fmt.Fprintln(w, tx.Hash())
		return err
	})
}

// tookEffect fails until the transaction is in a block. A chain skips a stale authorization, and runs the rest.
func tookEffect(ctx context.Context, chain *ethclient.Client, tx *types.Transaction, user *ecdsa.PrivateKey) (bool, error) {
	receipt, err := chain.TransactionReceipt(ctx, tx.Hash())
	if err != nil {
		return false, err
	}
	if user == nil {
		return receipt.Status == types.ReceiptStatusSuccessful, nil
	}
	code, err := chain.CodeAt(ctx, crypto.PubkeyToAddress(user.PublicKey), receipt.BlockNumber)
	// This builds on go-ethereum too, whose names for EIP-7702's prefix are not op-geth's.
	return bytes.Equal(code, append([]byte{0xef, 0x01, 0x00}, intent.Account[:]...)), err
}
