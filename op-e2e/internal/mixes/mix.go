// Package mixes sends an operator loads that nobody has tuned it to. A seed draws the methods, paths, sizes, rates, addresses
// and manners of some flows, and when each begins and ends. A few honest wallets work beside them.
//
// mix.go draws, kinds.go has the calls, world.go what they need on the chains, and sender.go puts them on the wire.
package mixes

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// Mix is all that a seed draws.
type Mix struct {
	Seed  uint64 `json:"seed"`
	Flows []Flow `json:"flows"`
}

// Path is a part of the public port.
type Path string

const (
	root    Path = "/"
	gateway Path = "/eth"
	session Path = "/wallet"
)

// Manner is how a caller treats its requests and their answers.
type Manner string

const (
	orderly    Manner = ""
	hangsUp    Manner = "hangs up"           // soon after its request
	readsSlow  Manner = "reads slowly"       // the answer stays at the node
	unfinished Manner = "unfinished"         // the end of its request comes byte by byte, and then never
	headless   Manner = "unfinished headers" // those are large, and never end
)

// Flow is one stream of requests.
type Flow struct {
	Kind   string `json:"kind"`
	Path   Path   `json:"path"`
	Chain  int    `json:"chain"` // index
	Socket bool   `json:"socket,omitempty"`
	Gzip   bool   `json:"gzip,omitempty"`
	Manner Manner `json:"manner,omitempty"`
	// Size is from 0, the least of the kind's gas, bytes or range, to 1. Each call has up to a fifth less.
	Size  float64 `json:"size"`
	Batch int     `json:"batch,omitempty"` // calls in a request; 0: one, without a batch
	// From and To are shares of the run. Between them, the requests a second move from Rate to LastRate.
	From     float64 `json:"from"`
	To       float64 `json:"to"`
	Rate     float64 `json:"rate"`
	LastRate float64 `json:"lastRate"`
	// Pulse has the requests of so many seconds leave in the first fifth of that time. 0: they leave evenly.
	Pulse float64 `json:"pulse,omitempty"`
	// Addresses take turns. Others replace them after each Churn seconds, unless that is 0.
	Addresses    int     `json:"addresses"`
	FirstAddress int     `json:"firstAddress"`
	Churn        float64 `json:"churn,omitempty"`
	IPv6         bool    `json:"ipv6,omitempty"`
}

// Draw has one or two flows last the whole run. Beside them, two to four phases follow each other, with one to three flows each.
func Draw(seed uint64) Mix {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	m := Mix{Seed: seed}
	for range 1 + d.IntN(2) {
		m.Flows = append(m.Flows, d.flow(0, 1))
	}
	phases, from := 2+d.IntN(3), 0.0
	for phase := 1; phase <= phases; phase++ {
		to := 1.0
		if phase < phases {
			to = (float64(phase) + 0.6*(d.Float64()-0.5)) / float64(phases)
		}
		for range 1 + d.IntN(3) {
			m.Flows = append(m.Flows, d.flow(from, to))
		}
		from = to
	}
	return m
}

type dice struct{ *rand.Rand }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

func pick[T any](d dice, of ...T) T { return of[d.IntN(len(of))] }

// between is on a logarithmic scale: at 0.5 it is the geometric mean.
func between(least, most, at float64) float64 { return least * math.Pow(most/least, at) }

func (d dice) flow(from, to float64) Flow {
	k := pick(d, kinds...)
	f := Flow{
		Kind: k.name, Path: pick(d, k.paths...), Chain: d.IntN(2), From: from, To: to,
		Size:      math.Sqrt(d.Float64()), // more are large than small
		Manner:    pick(d, orderly, orderly, orderly, orderly, orderly, orderly, orderly, hangsUp, readsSlow, readsSlow, unfinished, headless),
		Addresses: pick(d, 1, 4, 30, 300, 3000, 30_000), FirstAddress: d.IntN(1 << 16), IPv6: d.oneIn(5),
	}
	hasSockets := f.Path != session && f.Manner != headless
	f.Socket = hasSockets && (k.subscribes || d.oneIn(2))
	f.Gzip = !f.Socket && d.oneIn(4)
	if d.oneIn(3) {
		f.Batch = int(between(2, 2000, d.Float64())) // the node takes 1,000
	}
	if d.oneIn(4) {
		f.Pulse = between(0.5, 10, d.Float64())
	}
	if d.oneIn(3) {
		f.Churn = between(1, 30, d.Float64())
	}
	// The calls of a batch cost the generator little, unless it has to sign them.
	most := k.mostRate / math.Sqrt(float64(max(1, f.Batch)))
	if k.fresh {
		most = k.mostRate / float64(max(1, f.Batch))
	}
	f.Rate = between(most/30, most, d.Float64())
	f.LastRate = pick(d, f.Rate, between(most/30, most, d.Float64()))
	return f
}

// rateAt is the rate after some of the flow's seconds.
func (f Flow) rateAt(second, seconds float64) float64 {
	const peak = 5
	mean := between(f.Rate, f.LastRate, second/seconds)
	switch {
	case f.Pulse == 0:
		return mean
	case math.Mod(second, f.Pulse) < f.Pulse/peak:
		return peak * mean
	}
	return 0
}

// brief is the kind, and how it is sent.
func (f Flow) brief() string {
	text := f.Kind
	if f.Batch > 0 {
		text += fmt.Sprint(" ×", f.Batch)
	}
	text += " at " + string(f.Path)
	if f.Socket {
		text += " ws"
	}
	if f.Manner != orderly {
		text += fmt.Sprintf(" (%s)", f.Manner)
	}
	return text
}

func (f Flow) String() string {
	text := fmt.Sprintf("%3.0f to %3.0f %%: %s, chain %d, size %.2f, %.0f to %.0f a second, %d addresses",
		100*f.From, 100*f.To, f.brief(), f.Chain+1, f.Size, f.Rate, f.LastRate, f.Addresses)
	if f.IPv6 {
		text += " of IPv6"
	}
	if f.Churn > 0 {
		text += fmt.Sprintf(", new after %.0f s", f.Churn)
	}
	if f.Pulse > 0 {
		text += fmt.Sprintf(", pulses of %.1f s", f.Pulse)
	}
	if f.Gzip {
		text += ", gzip"
	}
	return text
}

// Brief names the flows. Those of the whole run come first, and two slashes begin each phase.
func (m Mix) Brief() string {
	var text strings.Builder
	for i, f := range m.Flows {
		switch {
		case i == 0:
		case f.To == m.Flows[i-1].To && f.From == m.Flows[i-1].From:
			text.WriteString(", ")
		default:
			text.WriteString(" // ")
		}
		text.WriteString(f.brief())
	}
	return text.String()
}

func (m Mix) String() string {
	text := fmt.Sprintf("seed %d\n", m.Seed)
	for _, f := range m.Flows {
		text += fmt.Sprintf("  %s\n", f)
	}
	return text
}
