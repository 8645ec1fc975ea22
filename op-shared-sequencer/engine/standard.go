package engine

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/golang-jwt/jwt/v4"

	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"
)

// standardAPI calls the methods of the standard Engine API, in the versions of a block's fork.
//
// op-service/sources has such a client, but would link derivation, libp2p and Pebble into all that uses this package's types.
// standard_test.go compares the two.
type standardAPI struct {
	call  func(ctx context.Context, result any, method string, args ...any) error
	forks *rollup.Config
}

func (a standardAPI) forkchoiceUpdated(ctx context.Context, heads *eth.ForkchoiceState, attrs *eth.PayloadAttributes) (eth.ForkchoiceUpdatedResult, error) {
	var result eth.ForkchoiceUpdatedResult
	err := a.call(ctx, &result, string(a.forks.ForkchoiceUpdatedVersion(attrs)), heads, attrs)
	return result, err
}

func (a standardAPI) newPayload(ctx context.Context, block *eth.ExecutionPayloadEnvelope) (status eth.PayloadStatusV1, _ error) {
	method := a.forks.NewPayloadVersion(uint64(block.ExecutionPayload.Timestamp))
	blobHashes, requests := []common.Hash{}, []eth.Data{} // rollups have neither
	args := []any{block.ExecutionPayload, blobHashes, block.ParentBeaconBlockRoot, requests}
	count, known := newPayloadArgs[method]
	if !known {
		return status, fmt.Errorf("unsupported NewPayload version: %s", method)
	}
	if err := a.call(ctx, &status, string(method), args[:count]...); err != nil {
		return status, fmt.Errorf("failed to execute payload: %w", err)
	}
	return status, nil
}

// newPayloadArgs is how many arguments each version takes.
var newPayloadArgs = map[eth.EngineAPIMethod]int{eth.NewPayloadV2: 1, eth.NewPayloadV3: 3, eth.NewPayloadV4: 4}

func (a standardAPI) getPayload(ctx context.Context, id eth.PayloadID, timestamp uint64) (*eth.ExecutionPayloadEnvelope, error) {
	block := new(eth.ExecutionPayloadEnvelope)
	if err := a.call(ctx, block, string(a.forks.GetPayloadVersion(timestamp)), id); err != nil {
		return nil, err
	}
	return block, nil
}

// bearerToken authenticates requests to the Engine API. go-ethereum's function for that comes with a whole node.
func bearerToken(secret [32]byte) rpc.HTTPAuth {
	return func(header http.Header) error {
		claims := jwt.RegisteredClaims{IssuedAt: jwt.NewNumericDate(time.Now())}
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret[:])
		if err != nil {
			return fmt.Errorf("signing the JWT token: %w", err)
		}
		header.Set("Authorization", "Bearer "+token)
		return nil
	}
}
