// Package endpoints spreads the calls to L1 and to its beacon API over several endpoints. Each call goes to the first
// healthy one of the list, and to the others if it fails there. Names and errors have no paths or credentials.
package endpoints

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

// separator is a comma before a URL. Other commas belong to the URL that has them.
var separator = regexp.MustCompile(`\s*,\s*((?i:https?|wss?)://)`)

// Split returns the URLs of a list with commas. It returns at least one string.
func Split(list string) []string {
	return strings.Split(separator.ReplaceAllString(strings.TrimSpace(list), "\n$1"), "\n")
}

// Names returns a name for each URL: its host and port, with its place in the list if another one has the same.
func Names(urls []string) []string {
	hosts := make([]string, len(urls))
	for i, address := range urls {
		if u, err := url.Parse(address); err == nil {
			hosts[i] = u.Host
		}
	}
	names := slices.Clone(hosts)
	for i, host := range hosts {
		if slices.Contains(hosts[:i], host) {
			names[i] = fmt.Sprintf("%s #%d", host, i+1)
		}
	}
	return names
}

// Fault says what is wrong with an endpoint, in words that follow its name. Empty: nothing is.
type Fault string

const (
	Away    Fault = "does not answer"
	Lags    Fault = "is behind another endpoint"
	Foreign Fault = "serves another chain, and is not used"
	NoBlobs Fault = "does not serve the blobs that derivation needs"
)

// State is how an endpoint is doing.
type State struct {
	Name  string
	Fault Fault
}

// probeTime is how long an endpoint has for the calls that check its health.
const probeTime = 5 * time.Second

// ErrNoEndpoint means that no endpoint is known to serve the right chain.
var ErrNoEndpoint = errors.New("no endpoint is known to serve the right chain")

// preferred returns the places of the endpoints that may be used, in the order in which a call tries them.
func preferred(states []State) (order []int) {
	for _, fault := range []Fault{"", Lags, NoBlobs, Away} {
		if fault == Away && len(order) > 0 {
			break // one that hangs would hold up every error of the others
		}
		for i, s := range states {
			if s.Fault == fault {
				order = append(order, i)
			}
		}
	}
	return order
}

// withoutURL removes the URL from the error of an HTTP client.
func withoutURL(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err
	}
	return err
}
