package sim

import (
	"bytes"
	"fmt"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// wrongOpening says why derivation would not make a block with an opening, or make another one. The simulated L1
// changes no config, and is never so late that blocks have to do without transactions.
func (s *sim) wrongOpening(o *sequence.Opening, slot sequence.Slot) string {
	cfg := s.rollups[o.Chain]
	origin := s.l1.byHash[o.L1Origin.Hash]
	switch {
	case origin == nil || origin.InfoNum != o.L1Origin.Number:
		return "there is no such L1 origin"
	case uint64(slot) < origin.InfoTime:
		return "its L1 origin is younger"
	case o.GasLimit != cfg.Genesis.SystemConfig.GasLimit, o.FeeRecipient != predeploys.SequencerFeeVaultAddr, o.NoTxPool && !s.mayRecover(o.Chain),
		o.PrevRandao != origin.InfoMixDigest, o.ParentBeaconRoot != *origin.InfoParentBeaconRoot,
		!bytes.Equal(o.EIP1559Params, cfg.Genesis.SystemConfig.EIP1559Params[:]), len(o.MinBaseFee) != 1 || o.MinBaseFee[0] != 0:
		return "its attributes are wrong"
	case len(o.Deposits) == 0:
		return "it has no L1 info"
	}
	var tx types.Transaction
	if err := tx.UnmarshalBinary(o.Deposits[0]); err != nil {
		return err.Error()
	}
	info, err := derive.L1BlockInfoFromBytes(cfg, uint64(slot), tx.Data())
	if err != nil {
		return err.Error()
	}
	if info.Number != origin.InfoNum || info.BlockHash != origin.InfoHash || info.Time != origin.InfoTime {
		return "its L1 info is of another block"
	}
	if len(o.Deposits) != 1+len(s.userDeposits(o.Chain, o.L1Origin, info.SequenceNumber == 0)) {
		return fmt.Sprintf("%d deposits", len(o.Deposits))
	}
	return s.wrongParent(o, slot, origin, info.SequenceNumber)
}

// wrongParent says why a block does not follow its parent. number is its sequence number: how many blocks with the same
// L1 origin are below it.
func (s *sim) wrongParent(o *sequence.Opening, slot sequence.Slot, origin *l1Block, number uint64) string {
	cfg := s.rollups[o.Chain]
	parent := s.refs[o.ParentHash]
	if o.ParentHash == cfg.Genesis.L2.Hash {
		parent = eth.L2BlockRef{Hash: o.ParentHash, Time: cfg.Genesis.L2Time, L1Origin: cfg.Genesis.L1}
	}
	if parent == (eth.L2BlockRef{}) {
		return "" // no driver has read this block, so that nothing is known of it
	}
	stays := origin.InfoHash == parent.L1Origin.Hash
	switch {
	case uint64(slot) != parent.Time+cfg.BlockTime:
		return fmt.Sprintf("its parent is at %d", parent.Time)
	case o.ParentNumber != parent.Number:
		return fmt.Sprintf("its parent has number %d", parent.Number)
	case !stays && origin.InfoParentHash != parent.L1Origin.Hash:
		return "its L1 origin does not follow its parent's"
	case stays && number != parent.SequenceNumber+1 && parent.Number > 0, !stays && number != 0:
		return fmt.Sprintf("sequence number %d after %d", number, parent.SequenceNumber)
	}
	return ""
}
