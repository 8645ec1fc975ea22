package rpc

import (
	"fmt"

	"golang.org/x/time/rate"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Every operator receives a bundle several times, and writes it to its disk, whether or not it ever runs. So the bytes of large
// bundles share an allowance, beyond which their senders need credit.
const (
	smallBundle     = 4 << 10
	intakePerSecond = 128 << 10
	intakeAtOnce    = 512 << 10
)

func newIntake() *rate.Limiter { return rate.NewLimiter(intakePerSecond, intakeAtOnce) }

// takeIn refuses a large bundle for which there is neither allowance nor credit.
func (a *API) takeIn(b *sequence.Bundle) error {
	sizes, size := make([]int, max(len(b.Items), 1)), 0
	if b.Intent() != nil {
		sizes[0] = len(b.Encode())
	}
	for i := range b.Items {
		sizes[i] += len(b.Items[i].Transaction)
		size += sizes[i]
	}
	if size <= smallBundle || a.cfg.Credit == nil || a.intake.AllowN(a.cfg.Now(), min(size, intakeAtOnce)) {
		return nil
	}
	e, err := a.pool.Check(b)
	if err != nil {
		return err
	}
	bytes := credit.Work{}
	for i := range b.Items {
		bytes[e.Payer(i)] += uint64(sizes[i])
	}
	if a.cfg.Credit.Uncovered(credit.Bytes, bytes) > 0 {
		return fmt.Errorf("%w: too many large bundles have come, and its senders' credit does not cover its %d bytes: send it again in some seconds", bundlepool.ErrPoolFull, size)
	}
	a.cfg.Credit.Spend(credit.Bytes, bytes)
	return nil
}
