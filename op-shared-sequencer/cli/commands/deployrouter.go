package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/initcode"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/syncrouter"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

var (
	payerKeyFlag = &cli.PathFlag{Name: keyFileFlag.Name, Usage: "File with the private key of the account that pays: hex, or protected. It gets no rights over the router.", TakesFile: true, EnvVars: keyFileFlag.EnvVars}
	artifactFlag = &cli.PathFlag{Name: "artifact", Usage: "The directory of forge artifacts, or the file of one contract to deploy alone.", DefaultText: "those that this program carries, or else the checkout's", TakesFile: true, EnvVars: envVars("artifact")}
	deployFlag   = &cli.DurationFlag{Name: timeoutFlag.Name, Usage: "How long to wait for each chain, until its transactions are in blocks.", Value: time.Minute, EnvVars: timeoutFlag.EnvVars}
)

// deployment is the JSON that the command prints for each chain.
type deployment struct {
	Chain       uint64                `json:"chain,omitempty"` // 0: its RPC does not answer
	Router      common.Address        `json:"router"`          // SyncRouterV2, which Transaction has deployed
	Transaction *common.Hash          `json:"transaction,omitempty"`
	Contracts   []syncrouter.Deployed `json:"contracts,omitempty"`
	Error       string                `json:"error,omitempty"`
}

func (a *app) deployRouterCommand() *cli.Command {
	return &cli.Command{
		Name: "deploy-router", Usage: "deploy the contracts of synchronous calls on chains that lack them", ArgsUsage: "<a chain's public RPC>...",
		Description: "Each has one address on all chains, and no owner. Exit code 1 if a chain is left without one of them.",
		Flags:       flagSet(payerKeyFlag, passwordFlag, artifactFlag, deployFlag, program.DirFlag(), jsonFlag), Action: a.deployRouter,
	}
}

func (a *app) deployRouter(c *cli.Context) error {
	urls := c.Args().Slice()
	if s, err := readSettings(c.Path(dirFlag)); err == nil && len(urls) == 0 {
		for _, entry := range s.clients() {
			_, address, _ := strings.Cut(entry, "=")
			urls = append(urls, address)
		}
	}
	if len(urls) == 0 {
		return usageError("no chains: expected the URL of each chain's public RPC")
	}
	for i, arg := range urls {
		if strings.HasPrefix(arg, "-") {
			name, _, _ := strings.Cut(arg, "=") // its value may be secret
			return usageError("%s follows a URL: expected all flags first, then the URLs", name)
		}
		if u, err := url.Parse(arg); err != nil || u.Host == "" {
			return usageError("URL %d: expected http, https, ws or wss://host of a chain's public RPC", i+1)
		}
	}
	if c.Path(payerKeyFlag.Name) == "" {
		return usageError("--%s: missing: expected the file with the key of an account that has ether on these chains", payerKeyFlag.Name)
	}
	code, err := routerCode(c.Path(artifactFlag.Name))
	if err != nil {
		return err
	}
	key, err := a.signingKey(c)
	if err != nil {
		return err
	}
	done := make([]deployment, len(urls))
	failed := false
	for i, address := range urls {
		d := &done[i]
		d.Router = intent.RouterV2
		if err := d.run(c, address, code, key); err != nil {
			failed = true
			d.Error = oneLine(err)
		}
	}
	if err := a.Print(c, done, func(w io.Writer) error { return writeDeployments(w, done) }); err != nil || !failed {
		return err
	}
	return exitWith(ExitFailed)
}

func (d *deployment) run(c *cli.Context, address string, code *syncrouter.InitCode, key keys.Key) error {
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(deployFlag.Name))
	defer cancel()
	chain, err := ethclient.DialContext(ctx, address)
	if err != nil {
		return fmt.Errorf("it does not answer: %w", err)
	}
	defer chain.Close()
	id, err := chain.ChainID(ctx)
	if err != nil {
		return fmt.Errorf("it does not answer eth_chainId: %w", err)
	}
	d.Chain = id.Uint64()
	d.Contracts, err = code.Deploy(ctx, chain, id, key)
	for _, contract := range d.Contracts {
		if contract.Address == d.Router {
			d.Transaction = contract.Transaction
		}
	}
	return err
}

func writeDeployments(w io.Writer, done []deployment) error {
	var b strings.Builder
	for i, d := range done {
		for _, c := range d.Contracts {
			when := "already"
			if c.Transaction != nil {
				when = "now, by transaction " + c.Transaction.Hex()
			}
			fmt.Fprintf(&b, "ok       chain %d has %s at %s %s\n", d.Chain, c.Name, c.Address, when)
		}
		switch {
		case d.Chain == 0:
			fmt.Fprintf(&b, "error    URL %d: %s\n", i+1, d.Error)
		case d.Error != "":
			fmt.Fprintf(&b, "error    chain %d: %s\n", d.Chain, d.Error)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// routerCode takes the contracts from a path, or else from this program, or else from the checkout around the working directory.
func routerCode(path string) (*syncrouter.InitCode, error) {
	if path != "" {
		code, err := syncrouter.Read(path)
		if err != nil {
			return nil, usageError("--%s: %w", artifactFlag.Name, err)
		}
		return code, nil
	}
	code, err := syncrouter.Find()
	if errors.Is(err, initcode.ErrNotCarried) {
		return nil, usageError("--%s: missing, and %w", artifactFlag.Name, err)
	}
	return code, err
}
