package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/rpc"
)

// errRefused: the engine refuses the client's token. Trying again does not help.
var errRefused = errors.New("engine refuses the connection")

// authProbe finds out why an engine refuses a JWT token.
type authProbe struct {
	url  string // of the authenticated port over HTTP; empty: tokens are not used, as with IPC
	auth rpc.HTTPAuth
	http *http.Client
}

func newAuthProbe(addr string, jwtSecret [32]byte, client *http.Client) *authProbe {
	p := &authProbe{auth: bearerToken(jwtSecret), http: client}
	if scheme, rest, ok := strings.Cut(addr, "://"); ok {
		p.url = map[string]string{"ws": "http", "wss": "https", "http": "http", "https": "https"}[scheme] + "://" + rest
	}
	return p
}

// tokenLife is by how much the clocks of an engine and its callers may differ, by the Engine API.
const tokenLife = time.Minute

// explain adds the reason to errRefused, and returns other errors as they are. A wrong signature means
// another secret, which is permanent. A wrong time ends when the clocks of both machines are set, which may
// happen after the start of op-node: such an error matches ErrUnavailable. The engine gives the reason in the
// body of its answer. A refused WebSocket handshake does not return the body, so the probe asks over HTTP.
func (p *authProbe) explain(ctx context.Context, err error) error {
	if !errors.Is(err, errRefused) || p.url == "" {
		return err
	}
	req, rerr := http.NewRequestWithContext(ctx, http.MethodPost, p.url, strings.NewReader(`{"jsonrpc":"2.0","id":1,"method":"eth_chainId","params":[]}`))
	if rerr != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if p.auth(req.Header) != nil {
		return err
	}
	res, rerr := p.http.Do(req)
	if rerr != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, rerr)
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(res.Body, 200))
	says := strings.Join(strings.Fields(string(body)), " ")
	var ahead time.Duration // by how much the engine's clock is ahead, if its answer has a date
	if at, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		ahead = time.Until(at).Round(time.Second)
	}
	switch {
	case res.StatusCode != http.StatusUnauthorized && res.StatusCode != http.StatusForbidden:
		return fmt.Errorf("%w: it has refused a call, and does not any more", ErrUnavailable)
	case strings.Contains(says, "signature"):
		return fmt.Errorf("%w: it has another JWT secret than op-node (%s): give both the same file", errRefused, says)
	case ahead.Abs() > tokenLife:
		return fmt.Errorf("%w: it refuses op-node's JWT token for its time (%s): its clock is %s: set the clocks of both machines", ErrUnavailable, says, apart(ahead))
	case strings.Contains(says, "stale") || strings.Contains(says, "future") || strings.Contains(says, "expired"):
		return fmt.Errorf("%w: it refuses op-node's JWT token for its time (%s): set the clocks of both machines", ErrUnavailable, says)
	}
	return fmt.Errorf("%w (does it have another JWT secret?)", err)
}

func apart(ahead time.Duration) string {
	if ahead < 0 {
		return (-ahead).String() + " behind op-node's"
	}
	return ahead.String() + " ahead of op-node's"
}
