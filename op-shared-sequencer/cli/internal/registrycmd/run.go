package registrycmd

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/endpoints"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/installed"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

const (
	dirFlag   = "dir" // package program adds it
	l1Setting = "OP_SUPERNODE_L1_ETH_RPC"
)

// run is one execution of a command. The command reads its arguments and keys first, as that may ask for passwords.
// --timeout begins when it connects.
type run struct {
	*app
	c *cli.Context

	from common.Address
	key  keys.Key // nil: from is a Safe

	operatorKey keys.Key       // once it has signed a consent
	replaces    common.Address // the operator whose name a consent takes by default

	ctx      context.Context
	cancel   context.CancelFunc
	l1       *ethclient.Client
	l1ID     *big.Int
	node     *client.Client  // see operator
	nodeCtx  context.Context // ends before ctx, so that a silent operator leaves time for what needs only L1
	registry *stake.Registry
	// hearsay says that only a stranger's RPC has named the registry. Any contract can answer as a registry does.
	hearsay bool
}

func (r *run) close() {
	if r.cancel != nil {
		r.cancel()
	}
	if r.l1 != nil {
		r.l1.Close()
	}
	if r.node != nil {
		r.node.Close()
	}
}

func (r *run) checkArgs() error {
	usage := r.c.Command.ArgsUsage
	if usage == "" {
		return program.OnlyFlags(r.c)
	}
	several := strings.HasSuffix(usage, "...") && !slices.ContainsFunc(r.c.Args().Slice(), func(arg string) bool { return strings.HasPrefix(arg, "-") })
	if least := strings.Count(usage, "<"); r.c.NArg() < least || r.c.NArg() > least && !several {
		return program.UsageError("expected all flags first, then %s", usage)
	}
	return nil
}

// connectL1 is for a command that has no registry yet.
func (r *run) connectL1() (err error) {
	address := r.c.String(l1Flag.Name)
	if address == "" {
		settings, _ := installed.Read(r.c.Path(dirFlag)) // most machines have none
		address = settings[l1Setting]
	}
	if address == "" {
		return program.UsageError("--%s: missing: expected the URL of L1's RPC", l1Flag.Name)
	}
	if u, err := url.Parse(endpoints.Split(address)[0]); err != nil || u.Host == "" {
		return program.UsageError("--%s: expected http, https, ws or wss://host", l1Flag.Name)
	}
	ctx, cancel := context.WithTimeout(r.c.Context, r.c.Duration(timeoutFlag.Name))
	nodeCtx, cancelNode := context.WithTimeout(ctx, r.c.Duration(timeoutFlag.Name)/2)
	r.ctx = ctx
	r.nodeCtx = nodeCtx
	r.cancel = func() { cancelNode(); cancel() }
	if r.l1, err = ethclient.DialContext(r.ctx, endpoints.Best(r.nodeCtx, address)); err == nil {
		r.l1ID, err = r.l1.ChainID(r.ctx)
	}
	if err != nil {
		return fmt.Errorf("--%s does not answer: %w", l1Flag.Name, err)
	}
	return nil
}

// connect finds the registry. That also keeps a bond from going to an address that has none.
func (r *run) connect() error {
	address, err := r.addressFlag(registryFlag, common.Address{})
	if err != nil {
		return err
	}
	if err := r.connectL1(); err != nil {
		return err
	}
	if address == (common.Address{}) {
		followed, err := r.followed()
		if err != nil {
			return fmt.Errorf("no --%s, and %w", registryFlag.Name, err)
		}
		address, r.hearsay = followed.Address, !r.asksOwnNode()
	}
	if r.registry, err = stake.Open(r.ctx, r.l1, address); err != nil {
		return fmt.Errorf("found no registry at %s on chain %d: check the address and --%s: %w", address, r.l1ID, l1Flag.Name, err)
	}
	return nil
}

// asksOwnNode says whether --rpc is the operator whose settings are in --dir.
func (r *run) asksOwnNode() bool {
	settings, err := installed.Read(r.c.Path(dirFlag))
	return err == nil && r.c.String(program.RPCFlag.Name) == installed.Sequencer.URL(settings)
}

// checkNamed comes before anything that directs ether to the registry.
func (r *run) checkNamed() error {
	if !r.hearsay {
		return nil
	}
	return program.UsageError("--%s: missing, and --%s is not the operator in --%s, so its word that the registry is at %s could cost the bond: "+
		"get the address from the set's operators, and pass it", registryFlag.Name, program.RPCFlag.Name, dirFlag, r.registry.Address)
}

// operator connects only when it is needed: a holder gets its bond back from a dead set too.
func (r *run) operator() (_ *client.Client, err error) {
	if r.node == nil {
		r.node, err = program.Dial(r.nodeCtx, r.c, client.Dial)
	}
	return r.node, err
}

// followed returns the registry that the set has adopted.
func (r *run) followed() (*client.Registry, error) {
	node, err := r.operator()
	if err != nil {
		return nil, err
	}
	followed, err := node.Registry(r.nodeCtx)
	switch {
	case client.TooOld(err):
		return nil, errors.New("this operator's op-node knows no registries: upgrade it")
	case err != nil:
		return nil, program.CallError(fmt.Errorf("--%s: %w", program.RPCFlag.Name, err))
	case followed.Address == (common.Address{}):
		return nil, errors.New("the set has adopted no registry")
	}
	return followed, nil
}

// addressFlag returns a flag's address, or a default.
func (r *run) addressFlag(flag *cli.StringFlag, otherwise common.Address) (common.Address, error) {
	if !r.c.IsSet(flag.Name) {
		return otherwise, nil
	}
	return parseAddress("--"+flag.Name, r.c.String(flag.Name))
}

func parseAddress(what, text string) (common.Address, error) {
	address, err := card.Address(text)
	if err == nil && address == (common.Address{}) {
		err = errors.New("the address is zero")
	}
	if err != nil {
		return address, program.UsageError("%s: %w", what, err)
	}
	return address, nil
}

func (r *run) amount(flag *cli.StringFlag) (*big.Int, error) {
	wei, err := input.ParseEther(r.c.String(flag.Name))
	if err == nil && wei.BitLen() > 96 {
		err = errors.New("more than all ether: without a unit, an amount is in ether")
	}
	if err != nil {
		return nil, program.UsageError("--%s: %w", flag.Name, err)
	}
	return wei, nil
}

// account connects, and reads the operator that the argument names.
func (r *run) account() (*client.Account, error) {
	operator, err := parseAddress("operator", r.c.Args().First())
	if err != nil {
		return nil, err
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	return r.registry.Account(r.ctx, operator)
}

// explain makes an error fit to print.
func explain(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok { // L1's URL may contain credentials
		return reworded{err, strings.Replace(err.Error(), u.Error(), u.Err.Error(), 1)}
	}
	return stake.Explain(err)
}

// reworded keeps an error's exit code.
type reworded struct {
	cause error
	text  string
}

func (e reworded) Error() string { return e.text }
func (e reworded) Unwrap() error { return e.cause }
