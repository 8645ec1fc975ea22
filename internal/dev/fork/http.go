package fork

import (
	"errors"
	"net/http"
	"strconv"
	"time"
)

const mostRedirects = 10

var (
	errRedirectLoop = errors.New("it redirects in a loop: give the URL at which it answers")
	errRedirectDown = errors.New("it redirects from https to http, which would show the URL's key: give the URL at which it answers")
)

// newHTTPClient makes one that follows redirects with the request's body, and tells of Retry-After.
func newHTTPClient() *http.Client {
	plain := http.DefaultTransport.(*http.Transport).Clone()
	plain.MaxIdleConnsPerHost = 8 // an account takes three at once
	return &http.Client{Transport: transport{plain}, CheckRedirect: checkRedirect}
}

func checkRedirect(next *http.Request, via []*http.Request) error {
	last := via[len(via)-1].URL
	switch {
	case len(via) > mostRedirects:
		return errRedirectLoop
	case last.Scheme == "https" && next.URL.Scheme != "https":
		return errRedirectDown
	}
	next.Header.Del("Referer") // it has the key
	if next.URL.Host == last.Host && next.URL.User == nil {
		next.URL.User = last.User
	}
	return nil
}

// retryAfter is a refusal that says for how long to stay away. go-ethereum's own error has no headers.
type retryAfter struct {
	status string
	pause  time.Duration
}

func (r retryAfter) Error() string {
	return r.status + ", and it asks for a pause of " + r.pause.String()
}

type transport struct{ plain http.RoundTripper }

func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.plain.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	switch response.StatusCode {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther:
		response.StatusCode = http.StatusTemporaryRedirect // Go follows the others with GET
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		if pause := pauseIn(response.Header); pause > 0 {
			response.Body.Close()
			return nil, retryAfter{response.Status, pause}
		}
	}
	return response, nil
}

// pauseIn reads Retry-After, which has seconds, or a date by the server's clock. It returns 0 for none.
func pauseIn(header http.Header) time.Duration {
	text := header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	until, err1 := http.ParseTime(text)
	now, err2 := http.ParseTime(header.Get("Date"))
	if err1 != nil || err2 != nil {
		return 0
	}
	return max(until.Sub(now), 0)
}
