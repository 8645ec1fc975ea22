package rpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/ethereum/go-ethereum/node"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
)

// Methods of the failsafe. Everybody may read it; only the admin RPC can set it.
const (
	getFailsafe = "admin_getFailsafeEnabled"
	setFailsafe = "admin_setFailsafeEnabled"
)

// ErrUnauthorized says that the admin RPC did not accept the caller's token.
var ErrUnauthorized = errors.New("refused: the JWT secret is not this RPC's, or the clocks of the two machines are more than a minute apart")

// Admin calls an operator's admin RPC. That needs the operator's JWT secret.
type Admin struct{ rpc *gethrpc.Client }

// DialAdmin connects to an operator's admin RPC: http, https, ws or wss.
func DialAdmin(ctx context.Context, url string, secret [32]byte) (*Admin, error) {
	c, err := gethrpc.DialOptions(ctx, url, gethrpc.WithHTTPAuth(node.NewJWTAuth(secret)))
	if err != nil {
		return nil, fmt.Errorf("dialing the admin RPC at %s: %w", url, err)
	}
	return &Admin{c}, nil
}

// Close ends the connection.
func (a *Admin) Close() { a.rpc.Close() }

// SetFailsafe stops or resumes executing messages at this operator, also after a restart. It returns
// whether they are stopped then.
func (a *Admin) SetFailsafe(ctx context.Context, on bool) (bool, error) {
	if err := a.rpc.CallContext(ctx, nil, setFailsafe, on); err != nil {
		return false, adminError(setFailsafe, err)
	}
	return readFailsafe(ctx, a.rpc)
}

// Failsafe says whether executing messages are stopped at this operator.
func (c *Client) Failsafe(ctx context.Context) (bool, error) { return readFailsafe(ctx, c.rpc) }

func readFailsafe(ctx context.Context, c *gethrpc.Client) (on bool, err error) {
	if err := c.CallContext(ctx, &on, getFailsafe); err != nil {
		return false, adminError(getFailsafe, err)
	}
	return on, nil
}

func adminError(method string, err error) error {
	if refused, ok := errors.AsType[gethrpc.HTTPError](err); ok && refused.StatusCode == http.StatusUnauthorized {
		err = ErrUnauthorized
	}
	if coded, ok := errors.AsType[gethrpc.Error](err); ok {
		err = &Error{Code: coded.ErrorCode(), Message: coded.Error()}
	}
	return fmt.Errorf("%s: %w", method, err)
}
