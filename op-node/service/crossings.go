package service

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common/hexutil"

	opnodeconfig "github.com/ethereum-optimism/optimism/op-node/config"
	"github.com/ethereum-optimism/optimism/op-service/eth"
	"github.com/ethereum-optimism/optimism/op-service/sources"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/crossing"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// keepCrossings has each chain keep the upgrade transactions with which it has crossed Lagoon. It comes before any copy of the
// nodes' configurations is made, and before their safe heads are opened.
func (s *Service) keepCrossings(ctx context.Context) {
	for id, n := range s.cfg.Nodes {
		if !crossing.Decides(&n.Rollup, s.cfg.LagoonBundle) {
			continue
		}
		dir := filepath.Join(s.cfg.Host.DataDir, id.String())
		lastDerived := s.lastDerived(ctx, dir)
		n.Rollup.LagoonCrossing = &crossing.Chain{
			Rollup: &n.Rollup, Dir: dir,
			Derived: func(ctx context.Context, number uint64) ([]hexutil.Bytes, error) {
				return s.derivedBlock(ctx, n, lastDerived, number)
			},
			Agreed: func(number uint64) ([]hexutil.Bytes, error) {
				return s.agreedBlock(sequence.ChainID(n.Rollup.L2ChainID.Uint64()), number)
			},
		}
	}
}

// lastDerived is the newest safe head that a chain's directory has recorded, or zero. op-geth forgets its own at a restart.
func (s *Service) lastDerived(ctx context.Context, dir string) eth.BlockID {
	if _, err := os.Stat(filepath.Join(dir, safeHeadsDir)); errors.Is(err, fs.ErrNotExist) {
		return eth.BlockID{}
	}
	last, err := lastSafeHead(ctx, s.log, dir)
	if err != nil { // the chain's virtual node then fails to start too
		s.log.Warn("Safe heads cannot be read", "dir", dir, "err", err)
	}
	return last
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

// derivedBlock is nil if the client lacks the block, or the node has not derived it.
func (s *Service) derivedBlock(ctx context.Context, n *opnodeconfig.Config, lastDerived eth.BlockID, number uint64) ([]hexutil.Bytes, error) {
	ctx, cancel := context.WithTimeout(ctx, planTime)
	defer cancel()
	client, err := dialEngine(ctx, s.log, n)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	if derived, err := hasDerived(ctx, client, lastDerived, number); err != nil || !derived {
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

// hasDerived says whether the client's block of a number lies below a safe head.
func hasDerived(ctx context.Context, client *sources.EngineClient, lastDerived eth.BlockID, number uint64) (bool, error) {
	if lastDerived.Number >= number {
		have, err := client.InfoByNumber(ctx, lastDerived.Number)
		if err == nil && have.Hash() == lastDerived.Hash {
			return true, nil
		}
		if err != nil && !errors.Is(err, ethereum.NotFound) {
			return false, err
		}
	}
	safe, err := client.InfoByLabel(ctx, eth.Safe)
	if errors.Is(err, ethereum.NotFound) {
		return false, nil
	}
	return err == nil && safe.NumberU64() >= number, err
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
