package bench

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-service/eth"
	oprpc "github.com/ethereum-optimism/optimism/op-service/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/network"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// idle keeps an op-node's own rotation from its sequencer.
type idle struct{ rotation.Machine }

func (idle) Next(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// withOperator runs f on the sequencer of an op-node in this process, and the URL of its client.
func (d *deployment) withOperator(ctx context.Context, operator int, f func(rotation.Machine, string) error) error {
	if err := d.setUp(ctx, operator); err != nil {
		return err
	}
	cfg, err := d.home.NodeConfig(d.cfg.Log)
	if err != nil {
		return err
	}
	var machine rotation.Machine
	node, err := service.New(d.cfg.Log, cfg, service.Options{MinFill: 2 * blockTime, Machine: func(m rotation.Machine) rotation.Machine {
		machine = m
		return idle{m}
	}})
	if err != nil {
		return err
	}
	if err := node.Start(ctx); err != nil {
		return err
	}
	return errors.Join(f(machine, d.home.URL(network.Public, d.system.chains[0])), node.Stop(context.WithoutCancel(ctx)))
}

// withVoter replays a leader's proposals to a voter. The chain is behind the clock, so neither waits for a slot's time.
func (d *deployment) withVoter(ctx context.Context, f func(slotMaker) error) error {
	from, to := d.EngineDir(0, d.system.chains[0]), d.EngineDir(1, d.system.chains[0])
	if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), copyDir(ctx, from, to), uncache(d.Dir())); err != nil {
		return err
	}
	return d.withOperator(ctx, 0, func(leader rotation.Machine, leaders string) error {
		return d.withOperator(ctx, 1, func(voter rotation.Machine, voters string) error {
			if err := firstSlot(ctx, leader, voter); err != nil {
				return err
			}
			return f(func(ctx context.Context, txs []*types.Transaction) (t slotTimes, err error) {
				var coding float64
				var led, received *sequence.Subblock
				if err := inOrder(
					part{nil, func() error { return errors.Join(leader.Next(ctx), offer(ctx, leaders, txs)) }},
					part{&t.lead, func() error { led, err = leader.Propose(ctx, nil); return err }},
					part{nil, func() error { return leader.Commit(ctx, led, nil) }},
					part{&coding, func() error { received, err = sequence.DecodeSubblock(led.Encode()); return err }},
					part{nil, func() error { return errors.Join(voter.Next(ctx), offer(ctx, voters, txs)) }},
					part{&t.verify, func() error { return voter.Verify(ctx, received) }},
					part{&t.store, func() error { return voter.Commit(ctx, received, nil) }},
				); err != nil {
					return t, err
				}
				t.verify += coding
				t.txs, t.bytes = float64(led.Results[0].Transactions-1), float64(len(led.Encode()))
				return t, nil
			})
		})
	})
}

// firstSlot is committed without a vote: op-reth's first import can take longer than a voter waits.
func firstSlot(ctx context.Context, leader, voter rotation.Machine) error {
	if err := errors.Join(leader.Next(ctx), voter.Next(ctx)); err != nil {
		return err
	}
	sub, err := leader.Propose(ctx, nil)
	if err != nil {
		return err
	}
	return errors.Join(leader.Commit(ctx, sub, nil), voter.Commit(ctx, sub, nil))
}

// withStockBuilder makes the calls of stock's sequencer.
func (d *deployment) withStockBuilder(ctx context.Context, f func(slotMaker) error) error {
	if err := d.setUp(ctx, 0); err != nil {
		return err
	}
	chain := d.system.chains[0]
	jwt, err := oprpc.ObtainJWTSecret(d.cfg.Log, d.home.Clients[chain].Get("authrpc.jwtsecret"), false)
	if err != nil {
		return err
	}
	client, err := engine.Dial(ctx, d.cfg.Log, d.Genesis().Rollup[chain], d.home.URL(network.Auth, chain), jwt, engine.Options{Standard: true, Upgrade: true})
	if err != nil {
		return err
	}
	defer client.Close()
	return f(func(ctx context.Context, txs []*types.Transaction) (t slotTimes, _ error) {
		head, unknown := client.Head(ctx)
		attrs, err := attributes(d.Devnet, eth.BlockToInfo(d.Genesis().L1.ToBlock()), chain, head.Number+1)
		var block *eth.ExecutionPayloadEnvelope
		err = inOrder(
			part{nil, func() error { return errors.Join(unknown, err, offer(ctx, d.home.URL(network.Public, chain), txs)) }},
			part{&t.lead, func() error { block, err = client.Build(ctx, head.Hash, attrs); return err }},
			part{&t.store, func() error {
				t.txs = float64(len(block.ExecutionPayload.Transactions) - 1)
				return errors.Join(client.Import(ctx, block), client.SetHead(ctx, block.ExecutionPayload.BlockHash, common.Hash{}, common.Hash{}))
			}},
		)
		return t, err
	})
}
