// Package backoff has the pause of a leader that leaves something out of its proposals, because the set did not agree on it.
package backoff

// Pause doubles with each failure. T counts heights, slots or time. The zero value holds nothing back.
type Pause[T ~int64 | ~uint64] struct{ length, until T }

// Fail begins the next pause, of between least and most.
func (p *Pause[T]) Fail(now, least, most T) {
	p.length = min(max(2*p.length, least), most)
	p.until = now + p.length
}

// Holds says whether the pause lasts.
func (p *Pause[T]) Holds(now T) bool { return now < p.until }

// Until is when it ends.
func (p *Pause[T]) Until() T { return p.until }

// Ease halves the next pause, after a success.
func (p *Pause[T]) Ease() { p.length /= 2 }
