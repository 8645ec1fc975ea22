package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
)

// Throttler is an Engine that can be throttled for a time.
type Throttler interface {
	// Throttle limits the estimated bytes on L1 of a transaction and of a block, where the operator's own limits apply.
	// It replaces the last such limit, and lapses by itself. 0 is no limit.
	Throttle(ctx context.Context, tx, block uint64, lasts time.Duration) error
}

// Throttle calls an engine that is a Throttler.
func Throttle(ctx context.Context, e Engine, tx, block uint64, lasts time.Duration) error {
	if t, ok := e.(Throttler); ok {
		return t.Throttle(ctx, tx, block, lasts)
	}
	return fmt.Errorf("chain %s: throttle: %w", e.Chain(), errors.ErrUnsupported)
}

// Throttle implements Throttler.
func (c *Client) Throttle(ctx context.Context, tx, block uint64, lasts time.Duration) error {
	err := c.rpc.CallContext(ctx, nil, "engine_sessionThrottle", hexutil.Uint64(tx), hexutil.Uint64(block), hexutil.Uint64(lasts.Milliseconds()))
	if errorCode(err) == codeMethodNotFound {
		err = fmt.Errorf("its op-geth is of an earlier release: upgrade it: %w", err)
	}
	return c.wrap("throttle", err)
}

// Throttle implements Throttler.
func (l *Later) Throttle(ctx context.Context, tx, block uint64, lasts time.Duration) error {
	e, err := l.get()
	if err != nil {
		return err
	}
	return Throttle(ctx, e, tx, block, lasts)
}
