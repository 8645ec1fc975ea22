package credit

import "time"

const (
	allowancePerSecond = 5_000_000
	maxAllowance       = 30_000_000
)

// Allowance is the gas that a leader spends on failed attempts which no credit covers. The zero value is full.
type Allowance struct {
	used     uint64 // above maxAllowance if an attempt has used more than it declared
	refilled time.Time
}

// Refill adds what is allowed for a turn of some length. Turns that overlap, as when a subblock is built again, count once.
func (a *Allowance) Refill(now time.Time, turn time.Duration) {
	turn = max(0, min(turn, now.Sub(a.refilled), time.Minute))
	a.used -= min(a.used, uint64(turn.Microseconds())*allowancePerSecond/1e6)
	a.refilled = now
}

// Admits says whether an attempt may risk so much gas. A full allowance admits any.
func (a *Allowance) Admits(gas uint64) bool {
	return gas == 0 || a.Full() || gas <= maxAllowance-min(a.used, maxAllowance)
}

// Full says that nothing was wasted lately, so that nobody's credit has to be looked up.
func (a *Allowance) Full() bool { return a.used == 0 }

// Spend records gas that was wasted.
func (a *Allowance) Spend(gas uint64) { a.used += gas }

// Scarce says whether more is wasted than ordinary failures explain.
func (a *Allowance) Scarce() bool { return a.used > maxAllowance/3 }

// Spares says whether gas can be wasted without coming near to Scarce.
func (a *Allowance) Spares(gas uint64) bool { return gas <= maxAllowance/6-min(a.used, maxAllowance/6) }
