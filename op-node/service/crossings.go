package service

import (
	"context"
	"errors"
	"path/filepath"
	"sync"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common/hexutil"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/crossing"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// keepCrossings has each chain keep the upgrade transactions with which it has crossed Lagoon. It comes before any copy of the
// nodes' configurations is made.
func (s *Service) keepCrossings() {
	for id, n := range s.cfg.Nodes {
		if !crossing.Decides(&n.Rollup, s.cfg.LagoonBundle) {
			continue
		}
		n.Rollup.LagoonCrossing = &crossing.Chain{
			Rollup: &n.Rollup, Dir: filepath.Join(s.cfg.Host.DataDir, id.String()),
			Settled: func(ctx context.Context, number uint64) ([]hexutil.Bytes, error) {
				return s.settledBlock(ctx, n, number)
			},
		}
	}
}

// readCrossings asks while the clients still have the safe heads of the last run. After a failure derivation asks again.
func (s *Service) readCrossings(ctx context.Context) {
	var reading sync.WaitGroup
	for id, n := range s.cfg.Nodes {
		if n.Rollup.LagoonCrossing == nil {
			continue
		}
		reading.Go(func() {
			if other, err := n.Rollup.LagoonCrossing.Upgrade(ctx); err != nil {
				s.log.Warn("How the chain has crossed Lagoon is not known yet", "chain", id, "err", err)
			} else if len(other) > 0 {
				s.log.Info("The chain has crossed Lagoon with other transactions than this release's, and keeps them", "chain", id)
			}
		})
	}
	reading.Wait()
}

func (s *Service) settledBlock(ctx context.Context, n *opnodeconfig.Config, number uint64) ([]hexutil.Bytes, error) {
	if agreed, err := s.agreedBlock(sequence.ChainID(n.Rollup.L2ChainID.Uint64()), number); agreed != nil || err != nil {
		return agreed, err
	}
	ctx, cancel := context.WithTimeout(ctx, planTime)
	defer cancel()
	client, err := dialEngine(ctx, s.log, n)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	safe, err := client.InfoByLabel(ctx, eth.Safe)
	if errors.Is(err, ethereum.NotFound) || err == nil && safe.NumberU64() < number {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	block, err := client.PayloadByNumber(ctx, number)
	if errors.Is(err, ethereum.NotFound) { // the client has pruned it, and so never builds it again
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return block.ExecutionPayload.Transactions, nil
}

// agreedBlock is nil if the ledger lacks the block, or if there is no ledger.
func (s *Service) agreedBlock(chain sequence.ChainID, number uint64) ([]hexutil.Bytes, error) {
	s.mu.Lock()
	sh, ok := s.sequencer.(*shared)
	s.mu.Unlock()
	if !ok {
		return nil, nil
	}
	id, ok := sh.records.ledger.Ancestor(chain, number)
	if !ok {
		return nil, nil
	}
	block, err := sh.records.ledger.Payload(chain, id.Hash)
	if errors.Is(err, ledger.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return block.ExecutionPayload.Transactions, nil
}
