package devnet

import (
	"context"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto/kzg4844"
	"github.com/ethereum/go-ethereum/rpc"
)

// rawSender is geth's eth_sendRawTransaction.
type rawSender interface {
	SendRawTransaction(ctx context.Context, raw hexutil.Bytes) (common.Hash, error)
}

// beforeOsaka lets op-batcher post blobs to an L1 without Osaka, which is that of new devnets and of those that releases have stored.
// The batcher sends only cell proofs, which such a pool refuses. No hash covers the proofs, so they can be replaced.
type beforeOsaka struct{ geth rawSender }

// acceptCellProofs returns the API that takes the place of geth's own method.
func acceptCellProofs(geth []rpc.API) (rpc.API, error) {
	for _, api := range geth {
		if sender, ok := api.Service.(rawSender); ok && api.Namespace == "eth" {
			return rpc.API{Namespace: "eth", Service: beforeOsaka{sender}}, nil
		}
	}
	return rpc.API{}, errors.New("it has no eth_sendRawTransaction")
}

func (b beforeOsaka) SendRawTransaction(ctx context.Context, raw hexutil.Bytes) (common.Hash, error) {
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(raw); err != nil {
		return common.Hash{}, err
	}
	sidecar := tx.BlobTxSidecar()
	if sidecar == nil || sidecar.Version == types.BlobSidecarVersion0 {
		return b.geth.SendRawTransaction(ctx, raw)
	}
	if err := sidecar.ValidateBlobCommitmentHashes(tx.BlobHashes()); err != nil {
		return common.Hash{}, err
	}
	if len(sidecar.Blobs) != len(sidecar.Commitments) {
		return common.Hash{}, fmt.Errorf("%d blobs and %d commitments: expected one for each", len(sidecar.Blobs), len(sidecar.Commitments))
	}
	var proofs []kzg4844.Proof
	for i := range sidecar.Blobs {
		proof, err := kzg4844.ComputeBlobProof(&sidecar.Blobs[i], sidecar.Commitments[i])
		if err != nil {
			return common.Hash{}, fmt.Errorf("blob %d: %w", i, err)
		}
		proofs = append(proofs, proof)
	}
	raw, err := tx.WithBlobTxSidecar(types.NewBlobTxSidecar(types.BlobSidecarVersion0, sidecar.Blobs, sidecar.Commitments, proofs)).MarshalBinary()
	if err != nil {
		return common.Hash{}, err
	}
	return b.geth.SendRawTransaction(ctx, raw)
}
