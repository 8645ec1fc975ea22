package engine

import "context"

// Passive marks calls for users' simulations, which must leave the engine as it is. Open then moves no head, and fails with
// ErrUnavailable if it would have to. After ErrCold, nothing is read in the background.
func Passive(ctx context.Context) context.Context { return context.WithValue(ctx, passiveKey{}, true) }

// IsPassive says whether Passive has marked the context.
func IsPassive(ctx context.Context) bool { return ctx.Value(passiveKey{}) != nil }

type passiveKey struct{}
