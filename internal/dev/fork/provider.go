package fork

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-service/clock"
)

const (
	// answerTime is for one try. It ends before the gateway's time for a read does.
	answerTime = 20 * time.Second
	// shortestSecret leaves parts of a URL such as v2 and eth in a message.
	shortestSecret = 5
)

// provider is the connection to an origin. Its URL often has a key, so no error of it shows that.
type provider struct {
	// host stands for the URL in messages.
	host    string
	secrets *strings.Replacer

	ctx      context.Context
	client   *gethrpc.Client
	clock    clock.Clock
	warnings io.Writer
}

func dial(ctx context.Context, address string, cfg Config) (*provider, error) {
	parsed, err := url.Parse(address)
	if err != nil || parsed.Host == "" || !slices.Contains([]string{"http", "https", "ws", "wss"}, parsed.Scheme) {
		return nil, errors.New("expected a URL that begins with http, https, ws or wss, and perhaps @ and a block's number")
	}
	p := &provider{host: publicHost(parsed), ctx: ctx, clock: cfg.Clock, warnings: cfg.Warnings}
	p.secrets = hiding(address, p.host)
	err = p.persist(func() (err error) {
		connecting, cancel := context.WithTimeout(ctx, answerTime)
		defer cancel()
		p.client, err = gethrpc.DialOptions(connecting, address, gethrpc.WithHTTPClient(newHTTPClient()))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %s", p.host, p.describe(err))
	}
	return p, nil
}

// publicHost is the end of a host's name. Some providers have the key before that.
func publicHost(u *url.URL) string {
	if net.ParseIP(u.Hostname()) != nil {
		return u.Host
	}
	labels := strings.Split(u.Host, ".")
	return strings.Join(labels[max(len(labels)-2, 0):], ".")
}

var partOfURL = regexp.MustCompile(`[^:/?&=@.#]+`)

// hiding replaces each part of a URL that could be a key, as it was typed and as a server reads it.
func hiding(address, public string) *strings.Replacer {
	_, address, _ = strings.Cut(address, "://")
	unescaped, _ := url.PathUnescape(address) // "" if it is not escaped
	parts := partOfURL.FindAllString(address+"/"+unescaped, -1)
	slices.SortFunc(parts, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may begin another
	var pairs []string
	for _, part := range parts {
		if len(part) >= shortestSecret && !strings.Contains(public, part) {
			pairs = append(pairs, part, "…")
		}
	}
	return strings.NewReplacer(pairs...)
}

// describe returns a cause for users. Servers quote paths and keys in their errors.
func (p *provider) describe(cause error) string {
	if withURL, ok := errors.AsType[*url.Error](cause); ok {
		cause = withURL.Err
	}
	oneLine := strings.Join(strings.Fields(cause.Error()), " ")
	return fmt.Sprintf("%.300s", p.secrets.Replace(oneLine))
}

// call is one try.
func (p *provider) call(method string, args ...any) (result json.RawMessage, _ error) {
	ctx, cancel := context.WithTimeoutCause(p.ctx, answerTime, fmt.Errorf("no answer within %s", answerTime))
	defer cancel()
	err := p.client.CallContext(ctx, &result, method, args...)
	if err == nil {
		return result, nil
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	refused, isRefusal := refusalIn(err)
	saysRevert := isRefusal && strings.Contains(strings.ToLower(refused.Message), "revert") // clients differ in their codes and other words
	if saysRevert && slices.Contains(mayRevert, method) {
		refused.Message = p.secrets.Replace(refused.Message)
		return nil, revert{refused}
	}
	return nil, err
}

// mayRevert are the methods whose error can be an answer.
var mayRevert = []string{"eth_call", "eth_estimateGas", "eth_createAccessList", "eth_simulateV1"}

// revert is an error of the contract that was called, and not of the provider.
type revert struct{ *gethrpc.JsonError }

// decode refuses null, for which Go would leave a value zero.
func decode[T any](text json.RawMessage) (value T, _ error) {
	if isNull(text) {
		return value, errNull
	}
	err := json.Unmarshal(text, &value)
	return value, err
}

var errNull = errors.New("it has answered null")

func isNull(result json.RawMessage) bool { return string(result) == "null" }

// lookUp is one try of a question that the cache does not keep.
func lookUp[T any](p *provider, method string, args ...any) (value T, _ error) {
	text, err := p.call(method, args...)
	if err != nil {
		return value, err
	}
	return decode[T](text)
}
