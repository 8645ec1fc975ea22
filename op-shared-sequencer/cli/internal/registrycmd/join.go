package registrycmd

import (
	"cmp"
	"fmt"
	"math/big"
	"path/filepath"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/snapshot"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

const maxConsentFile = 1 << 12

var (
	dataDirFlag          = &cli.PathFlag{Name: "data-dir", Usage: "The operator's --shared-sequencer.data-dir.", EnvVars: program.EnvVars("data-dir")}
	operatorKeyFlag      = &cli.PathFlag{Name: "operator-key", Usage: "File with the operator key, which signs the consent.", DefaultText: "the one in --data-dir", TakesFile: true}
	operatorPasswordFlag = &cli.PathFlag{Name: "operator-password-file", Usage: "File with the password of the operator key. Without it, the command asks on a terminal.", TakesFile: true}
	nameFlag             = &cli.StringFlag{Name: "name", Usage: "The operator's name in the set.", DefaultText: "that of a founder in --dir, or of the operator that is replaced"}
	endpointFlag         = &cli.StringFlag{Name: "endpoint", Usage: "<host>:<port> at which other operators reach its consensus.", DefaultText: "that of the card in --dir"}
	operatorFlags        = []cli.Flag{dataDirFlag, operatorKeyFlag, operatorPasswordFlag, nameFlag, endpointFlag}

	holderFlag  = &cli.StringFlag{Name: "holder", Usage: "The account or Safe that posts the bond, and gets it back with the pay."}
	consentFlag = &cli.PathFlag{Name: "consent", Usage: "Instead of the operator's keys: a file with the output of \"registry consent\".", TakesFile: true}
	bondFlag    = &cli.StringFlag{Name: "bond", Usage: "The bond, such as 32 or 0.5eth."}
	adoptFlag   = &cli.BoolFlag{Name: "adopt", Usage: "Also approve, with the operator key, that the set adopts this registry."}
	addFlag     = &cli.StringFlag{Name: "add", Usage: "What to add to the bond, such as 32 or 0.5eth.", Value: "0"}
	movedFlag   = &cli.StringFlag{Name: endpointFlag.Name, Usage: "The node's new [<node ID>@]<host>:<port>.", DefaultText: "that of a card as the argument, unless --add is given"}
)

// describe reads the operator on this machine, for a consent that is yet to be signed.
func (r *run) describe() (*stake.Consent, keys.Key, error) {
	dir := r.c.Path(dataDirFlag.Name)
	if dir == "" {
		return nil, nil, program.UsageError("--%s: missing: expected the operator's --shared-sequencer.data-dir", dataDirFlag.Name)
	}
	keys, err := cometbft.ReadKeys(config.ConsensusDir(dir))
	if err != nil {
		return nil, nil, fmt.Errorf("--%s: %w", dataDirFlag.Name, err)
	}
	endpoint := r.c.String(endpointFlag.Name)
	id := keys.NodeID
	if own, err := card.Read(filepath.Join(r.c.Path(dirFlag), card.File)); err == nil && own.ConsensusKey == keys.ConsensusKey {
		endpoint = cmp.Or(endpoint, own.Endpoint())
		if own.Behind != nil {
			id, _, _ = strings.Cut(own.Peer, "@")
		}
	}
	node := id + "@" + endpoint
	if !card.IsPeer(node) {
		return nil, nil, program.UsageError("--%s: %.80q: expected the <host>:<port> at which other operators reach this one", endpointFlag.Name, endpoint)
	}
	path := cmp.Or(r.c.Path(operatorKeyFlag.Name), filepath.Join(dir, snapshot.OperatorKeyFile))
	key, err := r.readKey(operatorKeyFlag.Name, path, r.c.Path(operatorPasswordFlag.Name))
	if err != nil {
		return nil, nil, reworded{err, strings.ReplaceAll(err.Error(), "--"+passwordFlag.Name, "--"+operatorPasswordFlag.Name)}
	}
	o := operators.Operator{Name: r.c.String(nameFlag.Name), Address: key.Address(), ConsensusKey: keys.ConsensusKey, Power: 1}
	if err := o.Check(); err != nil && (o.Name != "" || r.replaces == common.Address{}) {
		return nil, nil, program.UsageError("--%s: %w", nameFlag.Name, err)
	}
	return &stake.Consent{ConsensusKey: common.Hash(keys.ConsensusKey), Name: o.Name, Node: node}, key, nil
}

// signConsent connects, and signs for the operator on this machine.
func (r *run) signConsent(holder common.Address) (*stake.Consent, error) {
	consent, key, err := r.describe()
	if err != nil {
		return nil, err
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	if consent.Name == "" {
		var roster stake.Roster
		if err := roster.Extend(r.ctx, r.registry.Contract); err != nil {
			return nil, err
		}
		consent.Name = roster.Operator(r.replaces).Name
	}
	r.operatorKey = key
	consent.L1ChainID = r.l1ID.Uint64()
	consent.Registry = r.registry.Address
	consent.Holder = holder
	return consent, consent.Sign(key)
}

// readConsent connects, and checks that a consent from another machine is one to the sender.
func (r *run) readConsent(path string) (*stake.Consent, error) {
	for _, flag := range []string{operatorKeyFlag.Name, operatorPasswordFlag.Name, nameFlag.Name, endpointFlag.Name} {
		if r.c.IsSet(flag) {
			return nil, program.UsageError("--%s and --%s are both set: the consent describes the operator", consentFlag.Name, flag)
		}
	}
	var consent stake.Consent
	data, err := input.File(path, maxConsentFile)
	if err == nil {
		err = input.JSON(data, &consent)
	}
	if err != nil {
		return nil, program.UsageError("--%s: %w: expected a file with the output of `registry consent`", consentFlag.Name, err)
	}
	if !card.IsPeer(consent.Node) {
		return nil, program.UsageError("--%s: node %.80q: expected <node ID>@<host>:<port>", consentFlag.Name, consent.Node)
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	if consent.Holder != r.from || consent.Registry != r.registry.Address || consent.L1ChainID != r.l1ID.Uint64() {
		return nil, fmt.Errorf("--%s is for holder %s and registry %s on chain %d: expected one for holder %s and registry %s on chain %d",
			consentFlag.Name, consent.Holder, consent.Registry, consent.L1ChainID, r.from, r.registry.Address, r.l1ID)
	}
	r.hearsay = false // the operator has named it too
	return &consent, nil
}

func printConsent(r *run) error {
	holder, err := parseAddress("--"+holderFlag.Name, r.c.String(holderFlag.Name))
	if err != nil {
		return err
	}
	consent, err := r.signConsent(holder)
	if err != nil {
		return err
	}
	if err := r.checkNamed(); err != nil { // the holder relies on it
		return err
	}
	return r.PrintJSON(consent)
}

// consent connects, and returns an operator's consent to the sender.
func (r *run) consent() (*stake.Consent, error) {
	if path := r.c.Path(consentFlag.Name); path != "" {
		return r.readConsent(path)
	}
	return r.signConsent(r.from)
}

func replace(r *run) (*plan, error) {
	operator, err := parseAddress("operator", r.c.Args().First())
	if err != nil {
		return nil, err
	}
	r.replaces = operator
	consent, err := r.consent()
	if err != nil {
		return nil, err
	}
	if err := r.needsSecond("cannot replace keys"); err != nil {
		return nil, err
	}
	var roster stake.Roster
	if err := roster.Extend(r.ctx, r.registry.Contract); err != nil {
		return nil, err
	}
	if name := roster.Operator(operator).Name; name != "" && name != consent.Name {
		return nil, fmt.Errorf("operator %s keeps its name: expected --%s %s", operator, nameFlag.Name, name)
	}
	return planOf(r.registry.Replace(operator, consent)).then("Keep the old node running until the set has removed it: once the transaction is final on L1, and the new node has caught up.\n"+
		"Then run `registry withdraw %s`. The bond answers for the old key until the unbonding delay after that.", operator), nil
}

func join(r *run) (*plan, error) {
	bond, err := r.amount(bondFlag)
	if err != nil {
		return nil, err
	}
	consent, err := r.consent()
	if err != nil {
		return nil, err
	}
	p := planOf(r.registry.Join(consent, bond))
	if r.c.Bool(adoptFlag.Name) {
		if p.finish, err = r.adoption(); err != nil {
			return nil, err
		}
	}
	return p.then("%sThe operator gets its power once the transaction is final on L1, and its node has caught up with the set.", r.surplus(bond)), nil
}

// adoption makes the check of show, before any ether is sent. It returns what approves the registry.
func (r *run) adoption() (func() error, error) {
	if r.operatorKey == nil || r.key == nil {
		return nil, program.UsageError("--%s: expected neither --%s nor --%s with it: use operators propose and approve", adoptFlag.Name, consentFlag.Name, safeFlag.Name)
	}
	if _, err := r.verifiedMembers(); err != nil {
		return nil, fmt.Errorf("--%s: the registry's verifier is not known to follow the signers of --%s: %w", adoptFlag.Name, program.RPCFlag.Name, err)
	}
	params := []string{"registry=" + r.registry.Address.Hex(), "registry-version=1"}
	if r.registry.Second {
		params[1] = "registry-version=2"
	}
	return func() error {
		if err := r.support(r.c, r.registry.Set, r.operatorKey, params...); err != nil {
			return fmt.Errorf("the bond is posted, but the registry is not approved: %w: use operators approve, or operators propose params %s", err, strings.Join(params, " "))
		}
		return nil
	}, nil
}

// surplus warns of a bond that is at stake for nothing.
func (r *run) surplus(bond *big.Int) string {
	full := r.registry.Terms.FullBond()
	if bond.Cmp(full) <= 0 {
		return ""
	}
	return fmt.Sprintf("A bond above %s gives no more power, and can be slashed all the same.\n", input.FormatEther(full))
}

func update(r *run) (*plan, error) {
	more, err := r.amount(addFlag)
	if err != nil {
		return nil, err
	}
	endpoint := r.c.String(movedFlag.Name)
	if own, err := card.Read(r.c.Args().First()); err == nil && more.Sign() == 0 {
		endpoint = cmp.Or(endpoint, own.Peer)
	}
	if more.Sign() == 0 && endpoint == "" {
		return nil, program.UsageError("nothing to change: expected --%s or --%s", addFlag.Name, movedFlag.Name)
	}
	a, err := r.account()
	if err != nil {
		return nil, err
	}
	if a.Status != client.BondActive {
		return nil, statusError(a)
	}
	var roster stake.Roster
	if err := roster.Extend(r.ctx, r.registry.Contract); err != nil {
		return nil, err
	}
	present := roster.Operator(a.Address).Node
	node := cmp.Or(endpoint, present)
	if !strings.Contains(node, "@") {
		id, _, _ := strings.Cut(present, "@")
		node = id + "@" + endpoint
	}
	if endpoint != "" && !card.IsPeer(node) {
		return nil, program.UsageError("--%s: %.80q: expected [<node ID>@]<host>:<port>", movedFlag.Name, endpoint)
	}
	p := planOf(r.registry.Update(a.Address, node, more))
	return p.then("%sThe set follows once the transaction is final on L1.", r.surplus(new(big.Int).Add(a.Bond.ToInt(), more))), nil
}

func statusError(a *client.Account) error {
	return fmt.Errorf("operator %s %s", a.Address, stake.StatusText[a.Status])
}
