package engine

import "context"

// ClientDecides marks the Seal of a block from which the caller can leave nothing out: its transactions are forced, or
// agreed already. An engine that runs sessions on another EVM than its client's then does not fail with ErrDiffers
// because of that. It calls differs with that error, and returns the client's block of the session's transactions, or
// of the forced ones alone if the client does not take them all. The session's results may be false of that block.
func ClientDecides(ctx context.Context, differs func(error)) context.Context {
	return context.WithValue(ctx, decidesKey{}, differs)
}

// Deciding returns the function that ClientDecides was given, nil if it has not marked the context.
func Deciding(ctx context.Context) (differs func(error)) {
	differs, _ = ctx.Value(decidesKey{}).(func(error))
	return differs
}

type decidesKey struct{}
