package strangers

import (
	"bytes"
	"compress/zlib"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-node/rollup/derive/params"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

// PostEmptyBlocks posts a batch with a chain's batcher key, and returns when L1 has it. Its blocks follow the safe head, and keep
// its L1 origin.
func PostEmptyBlocks(ctx context.Context, d *devnet.Devnet, chain uint64, safe eth.L2BlockRef, count uint64) error {
	cfg := d.Genesis().Rollup[chain]
	return Owner{d.L1().HTTP(), cfg}.post(ctx, emptySpan(safe, safe.Time+cfg.BlockTime-cfg.Genesis.L2Time, count))
}

// Owner has the batcher key of a development chain.
type Owner struct {
	L1     string // URL
	Rollup *rollup.Config
}

// PostBlock is PostEmptyBlocks for one block with a transaction.
func (o Owner) PostBlock(ctx context.Context, safe eth.L2BlockRef, tx *types.Transaction) error {
	batch, err := derive.NewBatchData(&derive.SingularBatch{
		ParentHash: safe.Hash, EpochNum: rollup.Epoch(safe.L1Origin.Number), EpochHash: safe.L1Origin.Hash, Timestamp: safe.Time + o.Rollup.BlockTime,
		Transactions: []hexutil.Bytes{must.Get(tx.MarshalBinary())},
	}).MarshalBinary()
	if err != nil {
		return err
	}
	return o.post(ctx, batch)
}

func (o Owner) post(ctx context.Context, batch []byte) error {
	cfg, chain := o.Rollup, o.Rollup.L2ChainID.Uint64()
	data, err := frame(batch)
	if err != nil {
		return err
	}
	key, err := must.Get(genesis.DevKeys()).Batcher(chain)
	if err != nil {
		return err
	}
	l1, err := ethclient.DialContext(ctx, o.L1)
	if err != nil {
		return err
	}
	defer l1.Close()
	batcher := devnet.NewAccount(key)
	nonce, err := l1.PendingNonceAt(ctx, batcher.Address)
	if err != nil {
		return err
	}
	tx, err := batcher.Sign(devnet.Tx{Chain: cfg.L1ChainID.Uint64(), Nonce: nonce, Gas: 200_000, To: cfg.BatchInboxAddress, Data: data})
	if err != nil {
		return err
	}
	if err := l1.SendTransaction(ctx, tx); err != nil {
		return fmt.Errorf("posting a batch of chain %d: %w", chain, err)
	}
	_, err = devnet.AwaitSuccess(ctx, l1, tx)
	return err
}

// emptySpan encodes a span batch whose first block is so many seconds after the genesis.
func emptySpan(parent eth.L2BlockRef, seconds, count uint64) []byte {
	span := binary.AppendUvarint([]byte{derive.SpanBatchType}, seconds)
	span = binary.AppendUvarint(span, parent.L1Origin.Number)
	span = append(span, parent.Hash[:20]...)
	span = append(span, parent.L1Origin.Hash[:20]...)
	span = binary.AppendUvarint(span, count)
	return append(span, make([]byte, (count+7)/8+count)...) // for each block a bit for a new origin, and its number of transactions
}

// frame returns the calldata of a channel with one batch.
func frame(batch []byte) ([]byte, error) {
	var channel bytes.Buffer
	compressor := zlib.NewWriter(&channel)
	if err := errors.Join(rlp.Encode(compressor, batch), compressor.Close()); err != nil {
		return nil, err
	}
	f := derive.Frame{Data: channel.Bytes(), IsLast: true}
	_, _ = rand.Read(f.ID[:]) // it never fails
	calldata := bytes.NewBuffer([]byte{params.DerivationVersion0})
	err := f.MarshalBinary(calldata)
	return calldata.Bytes(), err
}
