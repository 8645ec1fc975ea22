package target

import (
	"fmt"
	"strings"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
)

// Health is how a node has fared for some time.
type Health struct {
	// Latest is the most seconds from a block's timestamp until it was the head. A block that is still missing counts too.
	Latest   float64 `json:"latest"`
	SetAside bool    `json:"setAside"`
	// Silence is the most seconds for which sharedseq_status had no answer.
	Silence float64  `json:"silence"`
	Growth  []Growth `json:"growth"`
	// Cores is what the node's processes have used, and OwnCores what the generator and L1 have.
	Cores    float64 `json:"cores"`
	OwnCores float64 `json:"ownCores"`
	Gate     *Gate   `json:"gate,omitempty"` // nil: the node has no such metrics
}

// Growth is from a process's resident memory when the watch began to the most that it has had since.
type Growth struct {
	Process string  `json:"process"`
	MB      float64 `json:"mb"`
	Ended   bool    `json:"ended,omitempty"`
}

// Gate is what the node's metrics say of shedding.
type Gate struct {
	LeastSeats float64 `json:"leastSeats"`
	Refused    float64 `json:"refused"`
}

// Failures are the signs that a chain has stopped, or may have.
func (h Health) Failures() (why []string) {
	if h.SetAside {
		why = append(why, "a chain was set aside as slow")
	}
	if h.Silence > limits.FirstHold.Seconds() {
		why = append(why, fmt.Sprintf("sharedseq_status had no answer for %.0f s, in which a chain may have been set aside", h.Silence))
	}
	for _, g := range h.Growth {
		if g.Ended {
			why = append(why, g.Process+" has ended")
		}
	}
	return why
}

func (h Health) String() string {
	var grown []string
	for _, g := range h.Growth {
		grown = append(grown, fmt.Sprintf("%s %+.0f", g.Process, g.MB))
	}
	text := fmt.Sprintf("latest block %.1f s, set aside: %t | MB: %s | cores %.2f, the generator's %.2f",
		h.Latest, h.SetAside, strings.Join(grown, ", "), h.Cores, h.OwnCores)
	if h.Gate != nil {
		text += fmt.Sprintf(" | gate: %.1f seats at least, %.0f refused", h.Gate.LeastSeats, h.Gate.Refused)
	}
	return text
}
