package protocol

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// Ordering says who gets room in a block first. It is agreed from version 3 on. Before, each leader has its own.
type Ordering struct {
	Order       string `json:"order"`       // of plain transactions: priority or fcfs
	BundleOrder string `json:"bundleOrder"` // arrival or auction
	// BundleShare is the percentage of a block in which bundles, envelopes, intents and relays go before plain transactions.
	BundleShare uint64 `json:"bundleShare"`
}

// DefaultBundleShare is the BundleShare of those who choose none.
const DefaultBundleShare uint64 = 50

const (
	priority, fcfs   = "priority", "fcfs"
	arrival, auction = "arrival", "auction"
)

// CheckBundleShare says whether a number can be a BundleShare.
func CheckBundleShare(share uint64) error {
	if share < 1 || share > 100 {
		return fmt.Errorf("%d: expected a percentage from 1 to 100", share)
	}
	return nil
}

// Settings lists the ordering by the names of its parameters and flags.
func (o Ordering) Settings() Settings {
	return Settings{{"order", o.Order}, {"bundles.order", o.BundleOrder}, {"bundles.share", strconv.FormatUint(o.BundleShare, 10)}}
}

// Ordering returns the ordering with its defaults filled in.
func (p Params) Ordering() Ordering {
	return Ordering{cmp.Or(p.Order, priority), cmp.Or(p.BundleOrder, arrival), cmp.Or(p.BundleShare, DefaultBundleShare)}
}

// WithOrdering returns the parameters with an ordering in its one valid form, in which defaults are zero.
func (p Params) WithOrdering(o Ordering) Params {
	p.Order, p.BundleOrder, p.BundleShare = unless(o.Order, priority), unless(o.BundleOrder, arrival), unless(o.BundleShare, DefaultBundleShare)
	return p
}

func unless[T comparable](value, usual T) (zero T) {
	if value == usual {
		return zero
	}
	return value
}

func (p Params) checkOrdering() error {
	o, usual := p.Ordering(), Params{}.Ordering()
	switch err := CheckBundleShare(o.BundleShare); {
	case err != nil:
		return fmt.Errorf("bundles.share is %w", err)
	case o.Order != priority && o.Order != fcfs:
		return fmt.Errorf("order is %.40q: expected %s or %s", o.Order, priority, fcfs)
	case o.BundleOrder != arrival && o.BundleOrder != auction:
		return fmt.Errorf("bundles.order is %.40q: expected %s or %s", o.BundleOrder, arrival, auction)
	case p != p.WithOrdering(o):
		return fmt.Errorf("a default is spelled out: leave out each of %s", usual.Settings())
	case p.Version < V3 && o != usual:
		return fmt.Errorf("%s: at protocol version %d each leader's flags set this: add version=%d", o.Settings().Differing(usual.Settings()), p.Version, V3)
	}
	return nil
}

// WithDefaults completes a list of parameters with the agreed defaults that [Params.Settings] omits.
func (s Settings) WithDefaults() Settings {
	text, _ := s.Get("version")
	if version, _ := strconv.ParseUint(text, 10, 64); version < V3 {
		return s
	}
	return slices.Concat(s, slices.DeleteFunc(Params{}.Ordering().Settings(), func(usual Setting) bool {
		_, listed := s.Get(usual.Name)
		return listed
	}))
}
