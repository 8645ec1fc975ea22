package fork

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
)

// fault is the kind of a provider's error. No standard has codes for these, so its words count too.
type fault int

const (
	lasting     fault = iota // such as a wrong key, or pruned state
	passing                  // an outage, a backend that lags, or an answer that cannot be right
	rateLimit                // too many requests
	tooWide                  // a search for logs over too many blocks
	unknownForm              // a method or a form of a param that it lacks
)

// patience is how long one question waits for each fault to pass. Providers count requests over up to a minute.
var patience = map[fault]time.Duration{passing: 20 * time.Second, rateLimit: 70 * time.Second}

const (
	firstPause   = 200 * time.Millisecond // it doubles
	longestPause = 3 * time.Second
	// silentWait is how long a question may wait before the user is told why.
	silentWait = 5 * time.Second
)

// signs are what marks a fault: any of the words, HTTP statuses or JSON-RPC codes.
type signs struct {
	fault    fault
	words    *regexp.Regexp // may be nil
	statuses []int
	codes    []int
}

// The first row that fits counts. Providers use the same codes and words for several faults, so the vaguer signs come last.
var signsOfFaults = []signs{
	{fault: rateLimit, words: anyCase(`rate.?limit|too many requests|per second`), statuses: []int{http.StatusTooManyRequests}},
	{fault: passing, words: anyCase(`(header|block|resource)\b.* not found|unknown block|block ?(is )?out ?of ?range|beyond (the )?(current )?head|not currently canonical`)},
	{fault: tooWide, words: anyCase(`\brange\b|too many (logs|results|blocks)|more than \d+|max(imum)? results|response size|response is too`), statuses: []int{http.StatusRequestEntityTooLarge}},
	{fault: rateLimit, codes: []int{http.StatusTooManyRequests, -32005, -32007, -32012, -32016, -32055, 1008}},
	{fault: passing, words: anyCase(`try again|retry|temporar|timeout|timed out|internal error|no backend`), statuses: []int{http.StatusRequestTimeout}},
	{fault: unknownForm, words: anyCase(`unmarshal|invalid (argument|param)|not supported|unsupported`), statuses: []int{http.StatusBadRequest}, codes: []int{-32600, -32601, -32602}},
}

func anyCase(pattern string) *regexp.Regexp { return regexp.MustCompile("(?i)" + pattern) }

func (s signs) fit(text string, status, code int) bool {
	hasWords := s.words != nil && s.words.MatchString(text)
	return hasWords || slices.Contains(s.statuses, status) || slices.Contains(s.codes, code)
}

func faultOf(err error) fault {
	if _, asksForPause := errors.AsType[retryAfter](err); asksForPause {
		return rateLimit
	}
	if isPermanent(err) {
		return lasting
	}
	status := statusOf(err)
	refused, hasCode := refusalIn(err)
	if status == 0 && !hasCode { // the connection has failed, or the answer cannot be right
		return passing
	}
	code := 0
	if hasCode {
		code = refused.Code
	}
	for _, s := range signsOfFaults {
		if s.fit(err.Error(), status, code) {
			return s.fault
		}
	}
	if status >= http.StatusInternalServerError {
		return passing
	}
	return lasting
}

// isPermanent is true for a revert, and for mistakes in a URL.
func isPermanent(err error) bool {
	_, reverted := errors.AsType[revert](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	name, isOfName := errors.AsType[*net.DNSError](err)
	misled := errors.Is(err, errRedirectLoop) || errors.Is(err, errRedirectDown)
	return reverted || untrusted || isOfName && name.IsNotFound || misled
}

// handshakeStatus finds the status in go-ethereum's error for a WebSocket, whose type is not exported.
var handshakeStatus = regexp.MustCompile(`\(HTTP status (\d+)`)

// statusOf returns 0 unless the error has an HTTP status.
func statusOf(err error) int {
	if refused, ok := errors.AsType[gethrpc.HTTPError](err); ok {
		return refused.StatusCode
	}
	found := handshakeStatus.FindStringSubmatch(err.Error())
	if found == nil {
		return 0
	}
	status, _ := strconv.Atoi(found[1]) // it has only digits
	return status
}

// refusalIn returns the error of JSON-RPC, which some providers send with an HTTP status.
func refusalIn(err error) (*gethrpc.JsonError, bool) {
	withStatus, ok := errors.AsType[gethrpc.HTTPError](err)
	if !ok {
		return errors.AsType[*gethrpc.JsonError](err)
	}
	var body struct{ Error *gethrpc.JsonError }
	isJSON := json.Unmarshal(withStatus.Body, &body) == nil
	return body.Error, isJSON && body.Error != nil
}

// persist runs a try, and repeats it while its fault may pass.
func (p *provider) persist(try func() error) error {
	began := p.clock.Now()
	err := try()
	if err != nil && p.clock.Since(began) >= patience[faultOf(err)] {
		return err
	}
	return p.retry(err, try)
}

// retry repeats a try that has ended with an error, which may be nil.
func (p *provider) retry(err error, try func() error) error {
	waited := map[fault]time.Duration{}
	hasTold := false
	for backoff := firstPause; err != nil; backoff = min(2*backoff, longestPause) {
		kind, pause := faultOf(err), backoff
		if asked, ok := errors.AsType[retryAfter](err); ok {
			pause = max(pause, asked.pause)
		}
		waited[kind] += pause
		if waited[kind] > patience[kind] {
			return err
		}
		if waited[kind] >= silentWait && !hasTold {
			fmt.Fprintf(p.warnings, "waiting for the origin at %s: %s\n", p.host, p.describe(err))
			hasTold = true
		}
		if p.clock.SleepCtx(p.ctx, pause) != nil {
			return err
		}
		began := p.clock.Now()
		err = try()
		waited[kind] += p.clock.Since(began)
	}
	return nil
}
