package remote

import (
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
)

var (
	encryptedFlag      = &cli.BoolFlag{Name: "encrypted", Usage: "Encrypt the bundle, so that it is ordered before an operator can read it. Needs --sender-key-file, and --compare-key or --trust-operator.", EnvVars: program.EnvVars("encrypted")}
	senderKeyFlag      = &cli.PathFlag{Name: "sender-key-file", Usage: "With --encrypted: file with the private key of an account that owns some ether, hex or protected. It signs the envelope, and pays nothing.", TakesFile: true, EnvVars: program.EnvVars("sender-key-file")}
	senderPasswordFlag = &cli.PathFlag{Name: "sender-password-file", Usage: "File whose first line is the password of that key.", TakesFile: true, EnvVars: program.EnvVars("sender-password-file")}
	compareFlag        = &cli.StringSliceFlag{Name: "compare-key", Usage: "With --encrypted: sharedseq RPCs of other operators, which must give the same key. One operator alone could give a key of its own.", EnvVars: program.EnvVars("compare-key")}
	trustOperatorFlag  = &cli.BoolFlag{Name: "trust-operator", Usage: "With --encrypted: take the key of --rpc on its word, as from a node of your own.", EnvVars: program.EnvVars("trust-operator")}
	gasFlag            = &cli.Uint64Flag{Name: "gas", Usage: "With --encrypted: the minimum gas that the envelope declares. Each relayed message needs 1000000.", DefaultText: "that of the transactions, and of one message for each relay step"}
)

// sender returns the key that signs the envelope, nil if the bundle is sent as it is.
func sender(c *cli.Context) (*ecdsa.PrivateKey, error) {
	if !c.Bool(encryptedFlag.Name) {
		for _, name := range []string{senderKeyFlag.Name, compareFlag.Name, trustOperatorFlag.Name, gasFlag.Name} {
			if c.IsSet(name) { // who has forgotten the flag would show the bundle
				return nil, program.UsageError("--%s: only with --%s", name, encryptedFlag.Name)
			}
		}
		return nil, nil
	}
	if c.Path(senderKeyFlag.Name) == "" {
		return nil, program.UsageError("--%s needs --%s, the key of an account that owns some ether", encryptedFlag.Name, senderKeyFlag.Name)
	}
	others := c.StringSlice(compareFlag.Name)
	isOwn := func(url string) bool {
		return strings.TrimRight(url, "/") == strings.TrimRight(c.String(program.RPCFlag.Name), "/")
	}
	switch {
	case slices.ContainsFunc(others, isOwn):
		return nil, program.UsageError("--%s names the operator of --%s: expected another, or --%s", compareFlag.Name, program.RPCFlag.Name, trustOperatorFlag.Name)
	case len(others) == 0 && !c.Bool(trustOperatorFlag.Name):
		return nil, program.UsageError("one operator could give out a key of its own: name another in --%s, or give --%s (changelog of v0.2.0, step 5 for apps)", compareFlag.Name, trustOperatorFlag.Name)
	}
	return readSenderKey(c)
}

func readSenderKey(c *cli.Context) (*ecdsa.PrivateKey, error) {
	return readKey(c, senderKeyFlag, senderPasswordFlag)
}

func readKey(c *cli.Context, keyFlag, passwordFlag *cli.PathFlag) (*ecdsa.PrivateKey, error) {
	var password keyfile.Password
	if path := c.Path(passwordFlag.Name); path != "" {
		var err error
		if password, err = keyfile.ReadPassword(path); err != nil {
			return nil, program.UsageError("--%s: %w", passwordFlag.Name, err)
		}
	}
	key, err := keyfile.Read(c.Path(keyFlag.Name), password)
	if errors.Is(err, keyfile.ErrProtected) {
		err = fmt.Errorf("%w: give --%s", err, passwordFlag.Name)
	}
	if err != nil {
		return nil, program.UsageError("--%s: %w", keyFlag.Name, err)
	}
	return key, nil
}

func (a *app) sendEncrypted(ctx context.Context, c *cli.Context, operator *client.Client, args client.BundleArgs, from *ecdsa.PrivateKey) (*client.SendResult, error) {
	key, err := operator.EncryptionKey(ctx)
	if err != nil {
		return nil, program.CallError(err)
	}
	if c.Bool(trustOperatorFlag.Name) {
		key.TrustOperator()
	}
	for _, url := range c.StringSlice(compareFlag.Name) {
		other, err := keyAt(ctx, url)
		if err != nil {
			return nil, program.CallError(fmt.Errorf("--%s: %w", compareFlag.Name, err))
		}
		if err := key.Compare(other); err != nil {
			return nil, program.Exit(program.ExitFailed, fmt.Errorf("--%s %s: %w", compareFlag.Name, url, err))
		}
	}
	sealed, err := key.Encrypt(args, from, c.Uint64(gasFlag.Name))
	if err != nil {
		return nil, program.UsageError("%w", err)
	}
	if key.Solo {
		fmt.Fprintln(a.Err, "warning: one operator has the whole key, and can read the bundle at once")
	}
	sent, err := operator.SendEncryptedBundle(ctx, sealed)
	return sent, program.CallError(err)
}

func keyAt(ctx context.Context, url string) (*client.EncryptionKey, error) {
	operator, err := client.Dial(ctx, url)
	if err != nil {
		return nil, err
	}
	defer operator.Close()
	return operator.EncryptionKey(ctx)
}

// writeEncrypted writes how far an encrypted bundle has come.
func writeEncrypted(w io.Writer, e *client.Encrypted) {
	if e == nil {
		return
	}
	fmt.Fprint(w, "  encrypted")
	if e.Listed != nil {
		fmt.Fprintf(w, "; its place was fixed by %s", e.Listed)
	}
	if e.Shared != nil && (e.Listed == nil || *e.Shared != *e.Listed) {
		fmt.Fprintf(w, "; readable from the votes for %s on", e.Shared)
	}
	if e.Overtaken {
		fmt.Fprint(w, "; OVERTAKEN while it waited")
	}
	fmt.Fprintln(w)
}
