package slowness

import (
	"context"
)

// Excused marks calls whose wait does not count against their chain, because a stranger chooses how long they take and may pay
// nothing. A client that is slow shows that in its other calls.
func Excused(ctx context.Context) context.Context { return context.WithValue(ctx, excusedKey{}, true) }

// IsExcused says whether Excused has marked the context.
func IsExcused(ctx context.Context) bool { return ctx.Value(excusedKey{}) != nil }

type excusedKey struct{}
