package devnet

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"golang.org/x/sync/errgroup"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/daserver"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// CompareWithStock has upstream's op-supernode, the program at that path, derive each dependency set from L1 without knowing the
// others. It waits until a timestamp is safe there and at every node, and compares all super roots up to it.
func (d *Devnet) CompareWithStock(ctx context.Context, program string, upTo uint64) error {
	sets, ctx := errgroup.WithContext(ctx)
	for _, chains := range d.genesis.Sets() {
		sets.Go(func() error {
			if err := d.compareSet(ctx, program, chains, upTo); err != nil {
				return fmt.Errorf("dependency set %v beside op-supernode: %w", chains, err)
			}
			return nil
		})
	}
	return sets.Wait()
}

func (d *Devnet) compareSet(ctx context.Context, program string, chains []uint64, upTo uint64) (err error) {
	dir, err := os.MkdirTemp(d.dir, "stock-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	port, err := freeport.Reserve()
	if err != nil {
		return err
	}
	secret := filepath.Join(dir, "jwt.hex")
	if err := os.WriteFile(secret, fmt.Appendf(nil, "%x", devnetJWT()), 0o600); err != nil {
		return err
	}
	given := func(name string) string { return filepath.Join(d.GenesisDir(), name) }
	set := given(d.genesis.SetFile(chains[0]))
	args := []string{
		"--l1=" + d.l1.HTTP(), "--l1.beacon=" + d.l1.Beacon(), "--l1.http-poll-interval=1s", "--rpc.addr=127.0.0.1", fmt.Sprint("--rpc.port=", port),
		"--chains=" + protocol.ChainList(chains), "--data-dir=" + dir, "--disable-p2p", "--log.level=error", "--dependency-set=" + set, "--vn.all.interop.dependency-set=" + set,
		"--vn.all.rollup.l1-chain-config=" + given(genesis.L1File), "--vn.all.l2.jwt-secret=" + secret, "--vn.all.l2.enginekind=geth",
		"--vn.all.l1.epoch-poll-interval=2s", // while L1 is paused, a chain whose block was replaced goes on only at this poll
	}
	l := d.log.New("verifier", "stock")
	for _, id := range chains {
		var client l2Engine
		client, err = d.startStockClient(ctx, engineConfig{
			Chain: id, Genesis: d.genesis.L2[id], Dir: engineDir(dir, id), JWT: devnetJWT(), Log: l, Small: true,
			Archive: true, // derivation runs far ahead of the block that is then replaced
		})
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, Within(context.WithoutCancel(ctx), engineStopTime, client.Stop)) }()
		args = append(args, fmt.Sprintf("--vn.%d.rollup.config=%s", id, given(genesis.RollupFile(id))), fmt.Sprintf("--vn.%d.l2=%s", id, client.Auth()))
		args = append(args, d.daFlags(id, fmt.Sprintf("--vn.%d.", id), daserver.ForNode)...)
	}
	stock, err := StartChild("op-supernode", program, args, func(line string) { l.Info(line) })
	if err != nil {
		return err
	}
	defer stock.Kill()
	compare := func(o *Operator, ctx context.Context) error { //nolint:revive // the form of a method
		return o.wrap(SameSuperRoots(ctx, o.NodeURL()+games.SetRoute(chains[0]), localURL(port), d.genesis.L1.Timestamp+1, upTo))
	}
	return errors.Join(each(ctx, d.ops, compare), each(ctx, d.followers, compare))
}

// startStockClient gives op-supernode op-reth if the devnet has that.
func (d *Devnet) startStockClient(ctx context.Context, cfg engineConfig) (l2Engine, error) {
	if d.cfg.Reth != "" {
		return startClient(ctx, opReth{}, d.cfg.Reth, cfg)
	}
	return startEmbedded(cfg)
}

// SameSuperRoots waits until the last of some timestamps is safe at two URLs. It then compares all that a challenger would read of each.
// A super root has the hashes of its blocks, so the safe chains are the same too.
func SameSuperRoots(ctx context.Context, ours, theirs string, first, last uint64) error {
	for _, url := range []string{ours, theirs} {
		if err := WaitFor(ctx, fmt.Sprintf("timestamp %d to be safe at %s", last, url), func(ctx context.Context) (bool, error) {
			answer, err := superRootAt(ctx, url, last)
			return answer.Data != nil && answer.CurrentSafeTimestamp >= last, err
		}); err != nil {
			return err
		}
	}
	lasting := func(r eth.SuperRootAtTimestampResponse) []any {
		return []any{r.ChainIDs, r.Data, r.OptimisticAtTimestamp}
	}
	for timestamp := first; timestamp <= last; timestamp++ {
		got, err1 := superRootAt(ctx, ours, timestamp)
		want, err2 := superRootAt(ctx, theirs, timestamp)
		if err := cmp.Or(err1, err2); err != nil {
			return fmt.Errorf("super root of %d: %w", timestamp, err)
		}
		if got.Data == nil || !reflect.DeepEqual(lasting(got), lasting(want)) {
			return fmt.Errorf("the super root of %d is %s, and %s at %s", timestamp, must.Get(json.Marshal(lasting(got))), must.Get(json.Marshal(lasting(want))), theirs)
		}
	}
	return nil
}

func superRootAt(ctx context.Context, url string, timestamp uint64) (answer eth.SuperRootAtTimestampResponse, err error) {
	err = overHTTP(url).CallContext(ctx, &answer, "superroot_atTimestamp", hexutil.Uint64(timestamp))
	return answer, err
}
