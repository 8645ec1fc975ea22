package commands

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/snapshot"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// maxKeyFile is larger than any file with a key or with the state of its votes, in bytes.
const maxKeyFile = 1 << 20

var (
	plainFlag     = &cli.BoolFlag{Name: "plain", Usage: "Do not encrypt the keys. Whoever can read the files has the keys."}
	lightFlag     = &cli.BoolFlag{Name: "lightkdf", Usage: "For tests: make the password cheaper to use, and also to guess."}
	fromKeyFlag   = &cli.PathFlag{Name: "operator-key", Usage: "File with the operator key: hex, or op-geth's keystore format.", TakesFile: true}
	fromVoteFlag  = &cli.PathFlag{Name: "consensus-key", Usage: "A priv_validator_key.json.", TakesFile: true}
	fromStateFlag = &cli.PathFlag{Name: "consensus-state", Usage: "The priv_validator_state.json of that key, from the disk on which it voted last.", TakesFile: true}
	unusedFlag    = &cli.BoolFlag{Name: "never-voted", Usage: "Instead of --consensus-state: the consensus key has never voted. If it has, it will vote twice."}
	fromPassFlag  = &cli.PathFlag{Name: "from-password-file", Usage: "File with the present password of the keys, if they are protected.", TakesFile: true}
)

func (a *app) keysCommand() *cli.Command {
	return &cli.Command{
		Name: "keys", Usage: "manage an operator's keys: one signs subblocks and changes of the set, one votes",
		Subcommands: []*cli.Command{
			{Name: "make", Usage: "generate password-protected keys, and print their public parts",
				Flags: flagSet(dataDirFlag, passwordFlag, plainFlag, lightFlag), Action: a.makeKeys},
			{Name: "show", Usage: "print the operator's address, consensus key and node ID",
				Flags: flagSet(dataDirFlag, passwordFlag, jsonFlag), Action: a.showKeys},
			{Name: "import", Usage: "copy existing keys into a new data directory",
				Flags:  flagSet(dataDirFlag, fromKeyFlag, fromVoteFlag, fromStateFlag, unusedFlag, fromPassFlag, passwordFlag, plainFlag, lightFlag),
				Action: a.importKeys},
			{Name: "protect", Usage: "set or change the password of a stopped operator's keys",
				Flags: flagSet(dataDirFlag, fromPassFlag, passwordFlag, lightFlag), Action: a.protectKeys},
			a.prepareCommand(),
		},
	}
}

// keyPaths are the places of an operator's two keys.
type keyPaths struct {
	operator  string // file
	consensus string // directory
}

// keyPathsOf returns the places in the data directory that the flags name.
func keyPathsOf(c *cli.Context) (keyPaths, error) {
	if err := onlyFlags(c); err != nil {
		return keyPaths{}, err
	}
	dir := c.Path(dataDirFlag.Name)
	if dir == "" {
		return keyPaths{}, usageError("--%s: missing: expected the operator's --shared-sequencer.data-dir", dataDirFlag.Name)
	}
	return keyPaths{filepath.Join(dir, snapshot.OperatorKeyFile), config.ConsensusDir(dir)}, nil
}

// checkFree fails if one of the keys exists.
func (p keyPaths) checkFree() error {
	for _, path := range []string{p.operator, cometbft.VoteKeyPath(p.consensus)} {
		if exists(path) {
			return fmt.Errorf("%s exists: keys are not overwritten", path)
		}
	}
	return nil
}

// protection reads how new keys are written.
func (a *app) protection(c *cli.Context) (cometbft.Protection, error) {
	p := cometbft.Protection{Cost: keyfile.Standard}
	if c.Bool(lightFlag.Name) {
		p.Cost = keyfile.Light
	}
	file := c.Path(passwordFlag.Name)
	if c.Bool(plainFlag.Name) {
		if file != "" {
			return p, usageError("--%s and --%s are both set: expected one of them", plainFlag.Name, passwordFlag.Name)
		}
		return p, nil
	}
	var err error
	p.Password, err = a.terminal.newPassword(file)
	return p, err
}

func (a *app) makeKeys(c *cli.Context) error {
	paths, err := keyPathsOf(c)
	if err != nil {
		return err
	}
	if err := paths.checkFree(); err != nil {
		return err
	}
	p, err := a.protection(c)
	if err != nil {
		return err
	}
	key, err := crypto.GenerateKey()
	if err != nil {
		return err
	}
	return a.createKeys(paths, operatorKey{Key: keys.Local(key)}, p, func() (cometbft.Keys, error) { return cometbft.CreateKeys(paths.consensus, p) })
}

// operatorKey is one that gets a new file.
type operatorKey struct {
	keys.Key
	from string // its present file
}

func readOperatorKey(path string, password keyfile.Password) (operatorKey, error) {
	key, err := remotekey.Read(path, password)
	if err == nil {
		err = remotekey.CheckOperator(key)
	}
	return operatorKey{key, path}, err
}

// encode leaves the reference to a remote key as it is.
func (k operatorKey) encode(p cometbft.Protection) ([]byte, error) {
	if secret := keys.Secret(k.Key); secret != nil {
		return keyfile.Encode(secret, p.Password, p.Cost)
	}
	return input.File(k.from, maxKeyFile)
}

// createKeys writes new key files, and prints what other operators need to know.
func (a *app) createKeys(paths keyPaths, key operatorKey, p cometbft.Protection, createConsensusKey func() (cometbft.Keys, error)) error {
	data, err := key.encode(p)
	if err != nil {
		return err
	}
	keys, err := createConsensusKey()
	if err != nil {
		return err
	}
	if err := keyfile.Create(paths.operator, data); err != nil {
		return err
	}
	return newPublicKeys(paths, key.Address(), keys).write(a.Out)
}

// publicKeys are what other operators need to know of an operator.
type publicKeys struct {
	Address      common.Address         `json:"address"`
	ConsensusKey operators.ConsensusKey `json:"consensusKey"`
	KeyFile      string                 `json:"keyFile"`
	NodeID       string                 `json:"nodeId"`
	Protected    bool                   `json:"protected"`
	Remote       []string               `json:"remote,omitempty"` // the keys that signers have
}

func newPublicKeys(paths keyPaths, address common.Address, keys cometbft.Keys) publicKeys {
	k := publicKeys{Address: address, ConsensusKey: keys.ConsensusKey, KeyFile: paths.operator, NodeID: keys.NodeID, Protected: keys.Protected}
	operator, _ := input.File(paths.operator, maxKeyFile) // the caller has read both
	consensus, _ := input.File(cometbft.VoteKeyPath(paths.consensus), maxKeyFile)
	if keyfile.Remote(operator) {
		k.Remote = append(k.Remote, "operator")
	}
	if keyfile.Remote(consensus) {
		k.Remote, k.Protected = append(k.Remote, "consensus"), keyfile.Protected(operator)
	}
	return k
}

func (k publicKeys) write(w io.Writer) error {
	protected := "by a password"
	if !k.Protected {
		protected = "no: whoever can read the files has the keys"
	}
	switch len(k.Remote) {
	case 1:
		protected += "; a remote signer has the " + k.Remote[0] + " key"
	case 2:
		protected = "by remote signers"
	}
	_, err := fmt.Fprintf(w, "%-14s %s\n%-14s %s\n%-14s %s\n%-14s %s\n%-14s %s\n",
		"address", k.Address, "consensus key", k.ConsensusKey, "node ID", k.NodeID, "key file", k.KeyFile, "protected", protected)
	return err
}

func (a *app) showKeys(c *cli.Context) error {
	paths, err := keyPathsOf(c)
	if err != nil {
		return err
	}
	keys, err := cometbft.ReadKeys(paths.consensus)
	if err != nil {
		return err
	}
	address, err := keyfile.Address(paths.operator)
	if err != nil {
		return err
	}
	if file := c.Path(passwordFlag.Name); file != "" {
		password, err := readPassword(file)
		if err != nil {
			return err
		}
		if _, err := paths.open(password); err != nil {
			return err
		}
	}
	public := newPublicKeys(paths, address, keys)
	return a.Print(c, public, public.write)
}

// open reads the operator's key, and checks that the password opens the consensus key too.
func (p keyPaths) open(password keyfile.Password) (operatorKey, error) {
	key, err := readOperatorKey(p.operator, password)
	if err != nil {
		return key, err
	}
	return key, cometbft.CheckKeys(p.consensus, password)
}

func (a *app) importKeys(c *cli.Context) error {
	paths, err := keyPathsOf(c)
	if err != nil {
		return err
	}
	keyPath, votePath, statePath := c.Path(fromKeyFlag.Name), c.Path(fromVoteFlag.Name), c.Path(fromStateFlag.Name)
	switch {
	case keyPath == "" || votePath == "":
		return usageError("--%s and --%s: expected both: an operator is its two keys", fromKeyFlag.Name, fromVoteFlag.Name)
	case (statePath == "") == !c.Bool(unusedFlag.Name):
		return usageError("expected one of --%s and --%s: a consensus key without what it has voted would vote twice", fromStateFlag.Name, unusedFlag.Name)
	}
	if err := paths.checkFree(); err != nil {
		return err
	}
	vote, err := input.File(votePath, maxKeyFile)
	if err != nil {
		return fmt.Errorf("--%s: %w", fromVoteFlag.Name, err)
	}
	var state []byte
	if statePath != "" {
		if state, err = input.File(statePath, maxKeyFile); err != nil {
			return fmt.Errorf("--%s: %w", fromStateFlag.Name, err)
		}
	}
	old, err := a.presentPassword(c, keyPath, votePath)
	if err != nil {
		return err
	}
	key, err := readOperatorKey(keyPath, old)
	if err != nil {
		return fmt.Errorf("--%s: %w", fromKeyFlag.Name, err)
	}
	p, err := a.protection(c)
	if err != nil {
		return err
	}
	return a.createKeys(paths, key, p, func() (cometbft.Keys, error) {
		return cometbft.ImportKeys(paths.consensus, vote, state, old, p)
	})
}

// presentPassword reads or asks for the password that protects the files now. It is empty if none is
// protected.
func (a *app) presentPassword(c *cli.Context, files ...string) (keyfile.Password, error) {
	if path := c.Path(fromPassFlag.Name); path != "" {
		p, err := keyfile.ReadFormerPassword(path)
		if err != nil {
			return "", fmt.Errorf("--%s: %w", fromPassFlag.Name, err)
		}
		return p, nil
	}
	for _, f := range files {
		data, err := input.File(f, maxKeyFile)
		if err != nil {
			return "", err
		}
		if keyfile.Protected(data) {
			if a.terminal.ask == nil {
				return "", usageError("%s is protected: expected --%s, or a terminal to ask for its password on", f, fromPassFlag.Name)
			}
			return a.terminal.password("", "Present password of the keys: ")
		}
	}
	return "", nil
}

func (a *app) protectKeys(c *cli.Context) error {
	paths, err := keyPathsOf(c)
	if err != nil {
		return err
	}
	old, err := a.presentPassword(c, paths.operator, cometbft.VoteKeyPath(paths.consensus))
	if err != nil {
		return err
	}
	key, err := paths.open(old)
	if err != nil {
		return err
	}
	p, err := a.protection(c)
	if err != nil {
		return err
	}
	data, err := key.encode(p)
	if err != nil {
		return err
	}
	// A crash between the two writes leaves the keys under different passwords. The user has both.
	if err := cometbft.ProtectKeys(paths.consensus, old, p); err != nil {
		return err
	}
	if err := keyfile.Replace(paths.operator, data); err != nil {
		return err
	}
	keys, err := cometbft.ReadKeys(paths.consensus)
	if err != nil {
		return err
	}
	return newPublicKeys(paths, key.Address(), keys).write(a.Out)
}

// signingKey reads the key that --key-file names. If the key has a password, it reads that too, or asks
// for it.
func (a *app) signingKey(c *cli.Context) (keys.Key, error) {
	path := c.Path(keyFileFlag.Name)
	if path == "" {
		return nil, usageError("--%s: missing: expected the file with the operator's key", keyFileFlag.Name)
	}
	return a.readKey(keyFileFlag.Name, path, c.Path(passwordFlag.Name))
}

// readKey reads the key at a path, which a flag has named.
func (a *app) readKey(flag, path, passwordFile string) (keys.Key, error) {
	var password keyfile.Password
	data, err := input.File(path, maxKeyFile)
	if err == nil && keyfile.Protected(data) {
		if password, err = a.terminal.password(passwordFile, "Password of "+path+": "); err != nil {
			return nil, err
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // keyfile.Read explains a missing file
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	key, err := remotekey.Read(path, password)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	return key, nil
}
