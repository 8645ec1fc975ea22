package commands

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/arrivals"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var (
	poolsFlag       = &cli.StringSliceFlag{Name: "pool", Usage: "A chain's op-geth, as <chainID>=<URL> of its public WebSocket RPC or path of its IPC socket (repeatable or comma-separated).", EnvVars: envVars("pool")}
	arrivalsOutFlag = &cli.PathFlag{Name: "out", Usage: "File to append to.", Value: "arrivals.jsonl", EnvVars: envVars("out")}
	fileBytesFlag   = &cli.Int64Flag{Name: "max-bytes", Usage: "Size at which a new file begins. The full file gets the suffix .1 and replaces the previous one.", Value: 1 << 30, EnvVars: envVars("max-bytes")}
)

// reconnectAfter is the time between two attempts to connect to a pool.
const reconnectAfter = time.Second

func (a *app) arrivalsCommand() *cli.Command {
	return &cli.Command{
		Name: "arrivals", Usage: "record when transactions reach the chains' mempools, for audit",
		Description: "It runs until it is interrupted. It misses transactions that arrive while a pool is not connected.",
		Flags:       flagSet(poolsFlag, arrivalsOutFlag, fileBytesFlag),
		Action:      a.recordArrivals,
	}
}

func (a *app) recordArrivals(c *cli.Context) (err error) {
	if err := onlyFlags(c); err != nil {
		return err
	}
	pools, err := parsePools(c.StringSlice(poolsFlag.Name))
	if err != nil {
		return err
	}
	file, err := arrivals.Record(c.Path(arrivalsOutFlag.Name), c.Int64(fileBytesFlag.Name))
	if err != nil {
		return fmt.Errorf("--%s: %w", arrivalsOutFlag.Name, err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	var mu sync.Mutex // for standard error
	group, ctx := errgroup.WithContext(c.Context)
	for chain, url := range pools {
		w := &poolWatcher{chain: chain, url: url, file: file, now: a.Now, log: func(text string) {
			mu.Lock()
			defer mu.Unlock()
			fmt.Fprintf(a.Err, "chain %s: %s\n", chain, text)
		}}
		group.Go(func() error { return w.run(ctx) })
	}
	return group.Wait()
}

// parsePools reads the values of --pool. Its errors do not quote them, because a URL may contain
// credentials.
func parsePools(values []string) (map[sequence.ChainID]string, error) {
	pools := map[sequence.ChainID]string{}
	for _, v := range values {
		id, url, ok := strings.Cut(strings.TrimSpace(v), "=")
		chain, err := input.ParseNumber(id)
		if !ok || err != nil || chain == 0 || strings.HasPrefix(url, "http") {
			return nil, usageError("--%s: expected <chainID>=<URL> of a WebSocket, or an IPC socket's path", poolsFlag.Name)
		}
		pools[sequence.ChainID(chain)] = url
	}
	if len(pools) == 0 {
		return nil, usageError("--%s: missing: expected at least one chain's", poolsFlag.Name)
	}
	return pools, nil
}

// poolWatcher records the transactions that one chain's pool accepts.
type poolWatcher struct {
	chain sequence.ChainID
	url   string
	file  *arrivals.Recorder
	now   func() time.Time
	log   func(string)
}

var errNotWritten = errors.New("arrivals cannot be written")

// run watches the pool until the context ends, and reconnects if necessary. It fails if the file cannot be
// written.
func (w *poolWatcher) run(ctx context.Context) error {
	for ctx.Err() == nil {
		err := w.watch(ctx)
		if errors.Is(err, errNotWritten) {
			return err
		}
		if ctx.Err() == nil {
			w.log("its pool is not seen: " + oneLine(err))
		}
		_ = clock.SystemClock.SleepCtx(ctx, reconnectAfter)
	}
	return nil
}

// watch records transactions until the connection ends.
func (w *poolWatcher) watch(ctx context.Context) error {
	client, err := gethrpc.DialContext(ctx, w.url)
	if err != nil {
		return err
	}
	defer client.Close()
	hashes := make(chan common.Hash, 1024)
	sub, err := client.EthSubscribe(ctx, hashes, "newPendingTransactions")
	if err != nil {
		return err
	}
	defer sub.Unsubscribe()
	w.log("its pool is watched")
	for {
		select {
		case hash := <-hashes:
			if err := w.file.Note(arrivals.Arrival{Time: w.now().UTC(), Chain: w.chain, Hash: hash}); err != nil {
				return fmt.Errorf("%w: %w", errNotWritten, err)
			}
		case err := <-sub.Err():
			return fmt.Errorf("connection ended: %w", err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
