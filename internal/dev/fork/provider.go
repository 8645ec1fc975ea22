package fork

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
)

const (
	// patience is for one question, with all its tries. It ends before the gateway's does.
	patience   = 20 * time.Second
	tries      = 5
	firstPause = 200 * time.Millisecond // it doubles
	// shortestSecret leaves parts of a URL such as v2 and eth in a message.
	shortestSecret = 5
)

// rateCodes are those by which providers ask to slow down.
var rateCodes = []int{http.StatusTooManyRequests, -32005, -32016}

// provider is the connection to an origin. Its URL often has a key, so no error of it shows that.
type provider struct {
	// host stands for the URL in messages.
	host    string
	secrets *strings.Replacer

	ctx    context.Context
	client *gethrpc.Client
}

func dial(ctx context.Context, address string) (*provider, error) {
	parsed, err := url.Parse(address)
	if err != nil || parsed.Host == "" || !slices.Contains([]string{"http", "https", "ws", "wss"}, parsed.Scheme) {
		return nil, errors.New("expected a URL that begins with http, https, ws or wss, and perhaps @ and a block's number")
	}
	p := &provider{host: publicHost(parsed), ctx: ctx}
	p.secrets = hiding(address, p.host)
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = 8 // an account takes three at once
	connecting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	p.client, err = gethrpc.DialOptions(connecting, address, gethrpc.WithHTTPClient(&http.Client{Transport: transport}))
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

// call tries again after rate limits and broken connections.
func (p *provider) call(method string, args []any) (result json.RawMessage, err error) {
	ctx, cancel := context.WithTimeoutCause(p.ctx, patience, fmt.Errorf("no answer within %s", patience))
	defer cancel()
	for try := 1; ; try++ {
		err = p.client.CallContext(ctx, &result, method, args...)
		switch {
		case err == nil:
			return result, nil
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case try == tries || !mayPass(err):
			return nil, err
		}
		select {
		case <-time.After(firstPause << (try - 1)):
		case <-ctx.Done():
			return nil, err
		}
	}
}

func mayPass(err error) bool {
	if refused, ok := errors.AsType[gethrpc.HTTPError](err); ok {
		return refused.StatusCode == http.StatusTooManyRequests || refused.StatusCode >= http.StatusInternalServerError
	}
	if coded, ok := errors.AsType[gethrpc.Error](err); ok {
		return slices.Contains(rateCodes, coded.ErrorCode())
	}
	return true
}
