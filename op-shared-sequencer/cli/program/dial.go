package program

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"
)

// Dial connects to the operator that --rpc names, with client.Dial or rpc.Dial.
func Dial[C any](ctx context.Context, c *cli.Context, dial func(context.Context, string) (C, error)) (C, error) {
	operator, err := dial(ctx, c.String(RPCFlag.Name))
	if err != nil {
		return operator, Exit(ExitUnreachable, fmt.Errorf("--%s: %w", RPCFlag.Name, err))
	}
	return operator, nil
}

// WithClient connects to the operator for a few calls. --timeout limits all of them together.
func WithClient[C interface{ Close() }](c *cli.Context, dial func(context.Context, string) (C, error), f func(context.Context, C) error) error {
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(TimeoutFlag.Name))
	defer cancel()
	operator, err := Dial(ctx, c, dial)
	if err != nil {
		return err
	}
	defer operator.Close()
	return f(ctx, operator)
}
