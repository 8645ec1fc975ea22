package commands

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/audit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/contradiction"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var (
	auditDirFlag   = &cli.PathFlag{Name: "data-dir", Usage: "--shared-sequencer.data-dir of an operator, or a copy of it. The operator may run. Only its directories ledger and contradictions are read.", EnvVars: envVars("data-dir")}
	auditSetFlag   = &cli.PathFlag{Name: "operators", Usage: "Genesis file of the set. Without it the audit takes the set from the ledger.", TakesFile: true, EnvVars: envVars("operators")}
	fromFlag       = &cli.Uint64Flag{Name: "from", Usage: "First slot, in Unix seconds. 0: the ledger's first.", EnvVars: envVars("from")}
	toFlag         = &cli.Uint64Flag{Name: "to", Usage: "Last slot, in Unix seconds. 0: the ledger's last.", EnvVars: envVars("to")}
	orderFlag      = &cli.StringFlag{Name: "order", Usage: "The order of fills, for slots of a solo operator or before protocol version 3: priority or fcfs (needs --arrivals). The ledger has that of other slots. none skips this check in all.", Value: string(engine.Priority), EnvVars: envVars("order")}
	auctionFlag    = &cli.StringFlag{Name: "bundles-order", Usage: "The order of bundles, for slots of a solo operator or before protocol version 3: arrival, or auction to list those that ran before one that paid more.", Value: string(builder.Arrival), EnvVars: envVars("bundles-order")}
	prioFlag       = &cli.StringSliceFlag{Name: "priority-accounts", Usage: "Accounts that come first in the order priority (repeatable or comma-separated): --txpool.locals of the operators' op-geths.", EnvVars: envVars("priority-accounts")}
	arrivalsInFlag = &cli.StringSliceFlag{Name: "arrivals", Usage: "File of arrivals, by the command arrivals or op-node's --shared-sequencer.arrivals (repeatable or comma-separated).", EnvVars: envVars("arrivals")}
	toleranceFlag  = &cli.DurationFlag{Name: "tolerance", Usage: "Two transactions that arrived this close to each other may have arrived in the other order elsewhere.", Value: 500 * time.Millisecond, EnvVars: envVars("tolerance")}
)

// noOrder is the value of --order that skips the check.
const noOrder = "none"

func (a *app) auditCommand() *cli.Command {
	return &cli.Command{
		Name: "audit", Usage: "verify a ledger's votes, leaders, blocks and transaction order",
		Description: "It only reads the ledger, so op-node can keep running. Exit code 4 if a rule was violated.",
		Flags:       flagSet(auditDirFlag, auditSetFlag, fromFlag, toFlag, orderFlag, auctionFlag, prioFlag, arrivalsInFlag, toleranceFlag, jsonFlag),
		Action:      a.audit,
	}
}

func (a *app) audit(c *cli.Context) error {
	if err := requirePaths(c, auditDirFlag); err != nil {
		return err
	}
	cfg, err := auditConfig(c)
	if err != nil {
		return err
	}
	dir := c.Path(auditDirFlag.Name)
	led, err := ledger.OpenReadOnly(filepath.Join(dir, "ledger"), log.NewLogger(log.DiscardHandler()))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, ledger.ErrNotFound) {
		return fmt.Errorf("--%s: %s has no ledger", auditDirFlag.Name, dir)
	}
	if err != nil {
		return err
	}
	defer led.Close()
	cfg.Contradictions, err = contradiction.Read(dir)
	if err != nil {
		return err
	}
	cfg.Payload = func(chain sequence.ChainID, hash common.Hash) (*eth.ExecutionPayloadEnvelope, bool) {
		payload, err := led.Payload(chain, hash)
		return payload, err == nil
	}
	report, err := audit.Run(c.Context, led.Slots(cfg.From-min(cfg.From, audit.Lookback)), *cfg)
	if err != nil {
		return err
	}
	if report.Slots == 0 {
		last, _, _ := led.Last()
		return fmt.Errorf("no slot from %d to %d is in the ledger, whose last one is %d", cfg.From, cfg.To, last)
	}
	if err := a.Print(c, report, report.Write); err != nil {
		return err
	}
	if !report.OK {
		return exitWith(ExitDegraded)
	}
	return nil
}

// auditConfig reads the flags, and the files that they name.
func auditConfig(c *cli.Context) (*audit.Config, error) {
	cfg := &audit.Config{
		From: sequence.Slot(c.Uint64(fromFlag.Name)), To: sequence.Slot(c.Uint64(toFlag.Name)),
		Seen: audit.Seen{}, Tolerance: c.Duration(toleranceFlag.Name), PriorityAccounts: map[common.Address]bool{},
	}
	if cfg.To != 0 && cfg.To < cfg.From {
		return nil, usageError("--%s: %d: expected none before --%s, %d", toFlag.Name, cfg.To, fromFlag.Name, cfg.From)
	}
	if cfg.Tolerance < 0 {
		return nil, usageError("--%s: %s: expected zero or more", toleranceFlag.Name, cfg.Tolerance)
	}
	order := builder.BundleOrder(c.String(auctionFlag.Name))
	if err := order.Check(); err != nil {
		return nil, usageError("--%s: %w", auctionFlag.Name, err)
	}
	cfg.Auction = order == builder.Auction
	for _, text := range c.StringSlice(prioFlag.Name) {
		address, err := input.ParseAddress(text)
		if err != nil {
			return nil, usageError("--%s: %w", prioFlag.Name, err)
		}
		cfg.PriorityAccounts[address] = true
	}
	var err error
	if cfg.Rule, err = auditRule(c, cfg); err != nil {
		return nil, err
	}
	var genesis *operators.Genesis
	if path := c.Path(auditSetFlag.Name); path != "" {
		if genesis, err = operators.LoadGenesis(path); err != nil {
			return nil, fmt.Errorf("--%s: %w", auditSetFlag.Name, err)
		}
	}
	cfg.Agreement = cometbft.NewAuditor(genesis)
	for _, path := range c.StringSlice(arrivalsInFlag.Name) {
		if err := cfg.Seen.Load(path); err != nil {
			return nil, fmt.Errorf("--%s: %w", arrivalsInFlag.Name, err)
		}
	}
	return cfg, nil
}

// auditRule returns the rule for fills, or nil if they are not checked.
func auditRule(c *cli.Context, cfg *audit.Config) (audit.Rule, error) {
	switch order := c.String(orderFlag.Name); order {
	case string(engine.Priority):
		return audit.Priority{Accounts: cfg.PriorityAccounts}, nil
	case string(engine.FCFS):
		if len(c.StringSlice(arrivalsInFlag.Name)) == 0 {
			return nil, usageError("--%s: %s: which transaction came first is only known from --%s", orderFlag.Name, order, arrivalsInFlag.Name)
		}
		return audit.FCFS{Tolerance: cfg.Tolerance}, nil
	case noOrder:
		return nil, nil
	default:
		return nil, usageError("--%s: %q: expected %s, %s or %s", orderFlag.Name, order, engine.Priority, engine.FCFS, noOrder)
	}
}
