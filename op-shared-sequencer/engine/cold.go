package engine

import (
	"context"
	"errors"
)

// ErrCold is why Include, or Refund of a transaction that is not agreed, leaves a transaction out (TxResult.Err): the
// engine reads its state from a client, and the transaction needs too many round trips. The engine reads on in the
// background, so the transaction may fit later. Open and Execute never give it.
var ErrCold = errors.New("the state that it reads is still being fetched from the execution client")

// Hurried marks calls of Include and Refund that should rather give ErrCold than read on, once late returns true.
func Hurried(ctx context.Context, late func() bool) context.Context {
	return context.WithValue(ctx, hurriedKey{}, late)
}

// IsLate says whether Hurried has marked the context, and its time is over.
func IsLate(ctx context.Context) bool {
	late, _ := ctx.Value(hurriedKey{}).(func() bool)
	return late != nil && late()
}

type hurriedKey struct{}
