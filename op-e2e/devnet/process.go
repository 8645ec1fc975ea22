package devnet

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"github.com/ethereum/go-ethereum/log"

	oplog "github.com/ethereum-optimism/optimism/op-service/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// operatorCommand is the argument with which a devnet starts its own program as an operator.
const operatorCommand = "operator"

// RunIfOperator is for the TestMain of packages that test with Config.Separate: the devnet starts
// the test binary as its operators. It does not return in such a process.
func RunIfOperator() {
	if len(os.Args) < 2 || os.Args[1] != operatorCommand {
		return
	}
	flags := flag.NewFlagSet(operatorCommand, flag.ExitOnError)
	root, index := flags.String("datadir", "", "directory of the devnet"), flags.Int("index", 0, "which operator, from 0")
	_ = flags.Parse(os.Args[2:])
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := RunOperator(ctx, *root, *index)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// RunOperator is the process of one operator of the devnet in root, until ctx ends. It logs to the
// operator's own file, also what goes to the default logger. It returns why the operator could
// not go on, nil if ctx has ended.
func RunOperator(ctx context.Context, root string, index int) error {
	p, err := readPlan(root, index)
	if err != nil {
		return err
	}
	level, err := oplog.LevelFromString(p.LogLevel)
	if err != nil {
		return fmt.Errorf("log level %q of operator %d: expected trace, debug, info, warn or error", p.LogLevel, index)
	}
	file, err := os.OpenFile(p.logPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()
	l := log.NewLogger(log.NewTerminalHandlerWithLevel(file, level, false))
	log.SetDefault(l)
	return p.run(ctx, l)
}

// run runs the operator in this process.
func (p *operatorPlan) run(ctx context.Context, l log.Logger) error {
	g, err := genesis.Load(genesisPath(p.Root))
	if err != nil {
		return err
	}
	running, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	o := &localOperator{plan: p, genesis: g, keys: must.Get(genesis.DevKeys()), log: l, fail: fail}
	if err = o.startEngines(running); err == nil {
		err = o.startNode(running)
	}
	if err == nil {
		<-running.Done()
	}
	stopped := Within(context.WithoutCancel(ctx), engineStopTime, o.stop)
	if ctx.Err() != nil { // asked to end, perhaps while it started
		return stopped
	}
	if err == nil {
		err = context.Cause(running)
	}
	return errors.Join(err, stopped)
}
