package statuspage

import (
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/ethereum/go-ethereum/common"
)

// fault is something that went wrong, or is wrong.
type fault struct {
	ID       uint64          `json:"id"`
	Kind     string          `json:"kind"`
	Level    string          `json:"level"`
	Text     string          `json:"text"`
	Slot     uint64          `json:"slot,omitempty"`
	Height   uint64          `json:"height,omitempty"`
	Operator *common.Address `json:"operator,omitempty"`
	First    int64           `json:"first"`
	Last     int64           `json:"last"`
	Count    int             `json:"count"`
	Open     bool            `json:"open"` // it is still wrong

	key     string
	version uint64
}

// Levels of faults.
const (
	warn = "warn"
	bad  = "bad"
)

// reportFault adds a fault. If there is a recent one of the same kind and subject, that is counted again
// instead. The caller holds mu.
func (p *Page) reportFault(f fault, subject string) *fault {
	now := p.cfg.Clock.Now().UnixMilli()
	f.key = f.Kind + subject
	for i := len(p.faults) - 1; i >= 0; i-- {
		old := p.faults[i]
		if old.key != f.key || (!old.Open && now-old.Last > sameFault.Milliseconds()) {
			continue
		}
		old.Count++
		old.Last, old.Text, old.Slot, old.Height = now, f.Text, f.Slot, f.Height
		old.version = p.touch()
		return old
	}
	p.lastFaultID++
	f.ID, f.First, f.Last, f.Count = p.lastFaultID, now, now, 1
	f.version = p.touch()
	p.faults = append(p.faults, &f)
	if len(p.faults) > p.cfg.Faults {
		p.faults = slices.Delete(p.faults, 0, 1)
	}
	return &f
}

// sameFault is how long after a fault the same one is counted and not added.
const sameFault = time.Minute

// setLasting opens a fault when on is true, and closes it when on is false again. The caller holds mu.
func (p *Page) setLasting(on bool, f fault, subject string) {
	for _, old := range p.faults {
		if old.key != f.Kind+subject || !old.Open {
			continue
		}
		if on && old.Text == f.Text {
			return
		}
		old.Last = p.cfg.Clock.Now().UnixMilli()
		if on {
			old.Text = f.Text
		} else {
			old.Open = false
		}
		old.version = p.touch()
		return
	}
	if on {
		f.Open = true
		p.reportFault(f, subject).Open = true
	}
}

var (
	urls        = regexp.MustCompile(`[a-zA-Z][a-zA-Z0-9+.-]*://[^\s"']+`)
	addresses   = regexp.MustCompile(`\b\d{1,3}(\.\d{1,3}){3}:\d+\b|\[[0-9a-fA-F:]+\]:\d+`)
	identifiers = regexp.MustCompile(`(0x)?[0-9a-fA-F]{40,}`)
	aboutBundle = regexp.MustCompile(`(?i)bundle|envelope`)
)

// publicFailure says why a subblock was not made or not accepted. Its bundles and transactions are still secret, and errors
// quote their hashes, their senders, and what they reverted with.
func publicFailure(err error) string {
	if aboutBundle.MatchString(err.Error()) {
		return "the reason is about a bundle, so only this operator's log has it"
	}
	return public(identifiers.ReplaceAllString(err.Error(), "0x…"))
}

// maxText bounds a reason, in bytes.
const maxText = 400

// public returns a reason without the addresses of the operator's machines, and without credentials that
// may be in a URL.
func public(reason string) string {
	reason = urls.ReplaceAllString(reason, "(address)")
	reason = addresses.ReplaceAllString(reason, "(address)")
	if len(reason) > maxText {
		cut := maxText
		for cut > 0 && !utf8.RuneStart(reason[cut]) {
			cut--
		}
		reason = reason[:cut] + "…"
	}
	return reason
}
