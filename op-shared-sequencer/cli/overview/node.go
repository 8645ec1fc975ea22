package overview

import (
	"context"
	"fmt"
	"strings"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/health"
)

// SyncStatus is what an overview needs of upstream's eth.SyncStatus, whose package builds only with op-geth.
type SyncStatus struct {
	LocalSafeL2 Block `json:"local_safe_l2"`
	SafeL2      Block `json:"safe_l2"`
	FinalizedL2 Block `json:"finalized_l2"`
	CurrentL1   Block `json:"current_l1"` // that derivation reads
	HeadL1      Block `json:"head_l1"`
}

// RPC is a client of op-node, which serves each chain under /<chainID>.
type RPC struct {
	url     string
	timeout time.Duration // of each call
}

// NewRPC returns a client for the op-node at a URL.
func NewRPC(url string, timeout time.Duration) *RPC {
	return &RPC{strings.TrimRight(url, "/"), timeout}
}

// SyncStatus calls optimism_syncStatus of a chain.
func (r *RPC) SyncStatus(ctx context.Context, chain uint64) (*SyncStatus, error) {
	return call[SyncStatus](ctx, r, fmt.Sprint(chain), "optimism_syncStatus")
}

func (r *RPC) wholeStatus(ctx context.Context) (*client.Status, error) {
	return call[client.Status](ctx, r, health.Route, "sharedseq_status")
}

func call[T any](ctx context.Context, r *RPC, route, method string) (*T, error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	url := r.url + "/" + route
	c, err := gethrpc.DialContext(ctx, url)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", url, err)
	}
	defer c.Close()
	result := new(T)
	if err := c.CallContext(ctx, result, method); err != nil {
		return nil, fmt.Errorf("%s at %s: %w", method, url, err)
	}
	return result, nil
}
