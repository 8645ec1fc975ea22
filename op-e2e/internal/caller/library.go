package caller

import (
	"bytes"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// Library says how a caller retries.
type Library int

const (
	// Go is go-ethereum's client, and ours. It repeats no request.
	Go Library = iota
	// Viem repeats a request three times, unless it sends a transaction. It gives up if an answer takes 10 s.
	Viem
	// SDK is ours for TypeScript. It is Viem, but repeats a bundle only if that was refused as too many, and ignores Retry-After then.
	SDK
	// Ethers is version 6. It makes up to twelve attempts at any request that gets the status 429.
	Ethers
)

const (
	viemRetries, viemPause, viemPatience      = 3, 150 * time.Millisecond, 10 * time.Second
	ethersRetries, ethersSlot, ethersPatience = 11, 250 * time.Millisecond, 300 * time.Second
)

var (
	viemStatuses = []int{403, 408, 413, 429, 500, 502, 503, 504}
	// ethersRetryAfter matches what ethers reads, and it takes that for milliseconds.
	ethersRetryAfter = regexp.MustCompile(`^[1-9][0-9]*$`)
)

// OfWallet returns the library of the i-th wallet: three of four have Viem, and the fourth has Ethers.
func OfWallet(i int) Library {
	if i%4 == 3 {
		return Ethers
	}
	return Viem
}

// answer is what one attempt has got.
type answer struct {
	status     int
	retryAfter string
	body       []byte
}

func (a answer) hasCode(code string) bool { return bytes.Contains(a.body, []byte(`"code":`+code)) }

func (a answer) tooMany() bool { return a.status == http.StatusTooManyRequests || a.hasCode("-32005") }

// patience is the time for one attempt. Go has no limit, and gets the longest.
func (l Library) patience() time.Duration {
	if l == Viem || l == SDK {
		return viemPatience
	}
	return ethersPatience
}

// pause says whether the library repeats a call, and after what time. Attempts count from 0, and random is in [0, 1).
func (l Library) pause(call []byte, got answer, attempt int, random float64) (_ time.Duration, again bool) {
	calls := func(method string) bool { return bytes.Contains(call, []byte(`"method":"`+method)) }
	switch {
	case l == Go:
		return 0, false
	case l == Ethers:
		return ethersPause(got, attempt, random), got.status == http.StatusTooManyRequests && attempt < ethersRetries
	case attempt >= viemRetries || calls("eth_sendRawTransaction"):
		return 0, false
	case l == SDK && calls("sharedseq_sendBundle"):
		return viemPause << attempt, got.tooMany()
	}
	again = got.tooMany() || got.hasCode("-32603") || slices.Contains(viemStatuses, got.status)
	if seconds, err := strconv.Atoi(got.retryAfter); err == nil {
		return time.Duration(seconds) * time.Second, again
	}
	return viemPause << attempt, again
}

func ethersPause(got answer, attempt int, random float64) time.Duration {
	if ethersRetryAfter.MatchString(got.retryAfter) {
		milliseconds, _ := strconv.Atoi(got.retryAfter)
		return time.Duration(milliseconds) * time.Millisecond
	}
	slots := 1 << attempt
	return ethersSlot * time.Duration(random*float64(slots))
}
