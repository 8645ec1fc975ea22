package engine

import "context"

// Traced has Session.Include, and Session.Refund without agreed, set TxResult.Trace. With an op-geth of a release that cannot
// trace, they end the session instead.
func Traced(ctx context.Context) context.Context { return context.WithValue(ctx, tracedKey{}, true) }

// IsTraced says whether Traced has marked the context.
func IsTraced(ctx context.Context) bool { return ctx.Value(tracedKey{}) != nil }

type tracedKey struct{}
