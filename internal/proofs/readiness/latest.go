package readiness

import (
	"sync"
	"time"
)

// patience is how long checks may fail before that is a finding itself. Until then, the last whole result stands.
const patience = time.Minute

// Latest has the findings of a node that checks again and again. Its methods may be called concurrently.
type Latest struct {
	mu       sync.Mutex
	findings []Finding
	checked  bool      // findings are those of a check
	failing  time.Time // since when the checks have had unknowns; zero if the last had none
}

// Note takes the result of a check, and says whether it was whole.
func (l *Latest) Note(found []Finding, now time.Time) (whole bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	whole = !Has(found, Unknown)
	if whole {
		l.failing = time.Time{}
	} else if l.failing.IsZero() {
		l.failing = now
	}
	if whole || now.Sub(l.failing) >= patience {
		l.findings, l.checked = found, true
	}
	return whole
}

// Outdated says whether Findings are those of an earlier check, since the last one was not whole.
func (l *Latest) Outdated() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.checked && !l.failing.IsZero() && !Has(l.findings, Unknown)
}

// Findings returns false until there is a result.
func (l *Latest) Findings() ([]Finding, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.findings, l.checked
}
