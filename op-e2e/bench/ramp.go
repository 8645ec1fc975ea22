package bench

import (
	"fmt"
	"math"
)

// leastIncluded is the share of the offered rate that blocks must have. It is below 1 because the moment at which a
// block is filled varies.
const leastIncluded = 0.95

// Sustained says that no slot was missed, and that the blocks kept up with the load.
func (s Step) Sustained() bool { return s.Missed == 0 && s.Included >= leastIncluded*s.Offered }

// rate counts neither what was only offered, nor what had waited before.
func (s Step) rate() float64 { return min(s.Offered, s.Included) }

// ramp finds the highest rate that a system sustains.
type ramp struct {
	first  float64 // rate
	rise   float64 // factor between the first rates
	finest float64 // factor between two rates: it ends when such a rise fails
	steps  int     // at most
}

// firstRise is that of a system whose capacity is unknown.
const firstRise = 1.4

// climb raises the rate. After a failure it goes on from the last sustained rate with half the rise, which leads to the
// failed rate again: one stall of the machine does not decide the result.
func (r ramp) climb(try func(rate float64) (Step, error)) (best Step, _ error) {
	rate, held, rise := r.first, 0.0, r.rise
	for range r.steps {
		step, err := try(rate)
		switch {
		case err != nil:
			return best, fmt.Errorf("at %.0f transactions a second: %w", rate, err)
		case step.Sustained():
			held = rate
			if step.rate() > best.rate() {
				best = step
			}
		case held == 0:
			rate /= rise
			continue
		case rise <= r.finest:
			return best, nil
		default:
			rise = math.Sqrt(rise)
		}
		rate = held * rise
	}
	return best, fmt.Errorf("no highest rate was found in %d steps: the machine may have other work", r.steps)
}
