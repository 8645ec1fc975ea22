package main

import (
	"fmt"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/bench"
)

// nearlyFull is the percentage from which the size of blocks may be what has limited a rate.
const nearlyFull = 90

// headline is the README's table. Ratios outlast a change of machine, so only what stock cannot do has an absolute figure.
func (r *results) headline() string {
	h := headline{results: r, stock: r.three()[0], ours: r.three()[1:]}
	h.toStock(line{bench.MixedRate, "Throughput of the real workload"})
	h.toStock(line{bench.GatewayRate, "The same in single requests, ours through the gateway"})
	h.setToStock("The same on one chain, ours as a set of two")
	h.toStock(line{bench.LightCPU, "CPU time under light load"})
	h.toStock(line{bench.LightP50, "Time from sending a transaction to its block"})
	h.toStock(line{bench.MessageP50, "Time from sending a message to its execution"})
	h.absolute(line{bench.RemoteWriteRate, "Remote writes a second, which stock cannot do"})

	text := table(h.rows, "relative to "+h.stock, h.ours[0], h.ours[1])
	if text == "" {
		return ""
	}
	text += fmt.Sprintf("\n%s, on %d cores (%s).\n", h.basis(), r.Machine.CPUs, r.Machine.CPU)
	for _, system := range r.three() {
		if full := r.Figures[system][bench.MixedFull].Median(); full >= nearlyFull {
			text += fmt.Sprintf("At its fullest step, %s used %.0f %% of the gas or DA limit.\n", system, full)
		}
	}
	return text
}

// headline collects the rows.
type headline struct {
	*results
	stock string
	ours  []string

	rows   [][]string
	rounds int // the fewest behind a figure; 0 before the first
}

func (h *headline) add(name string, cell func(system string) string) {
	h.rows = append(h.rows, []string{name, cell(h.ours[0]), cell(h.ours[1])})
}

func (h *headline) toStock(l line) {
	h.add(l.name, func(system string) string { return h.times(h.Figures[system][l.figure], h.Figures[h.stock][l.figure]) })
}

// setToStock is for blocks of one second, as the other rows are. Longer ones reach the gas limit, which would hold stock back.
func (h *headline) setToStock(name string) {
	stock := h.backlog(h.stock, 1, 1)[bench.BacklogRate]
	h.add(name, func(system string) string { return h.times(h.backlog(system, 2, 1)[bench.BacklogRate], stock) })
}

func (h *headline) absolute(l line) {
	h.add(l.name, func(system string) string {
		v := h.Figures[system][l.figure]
		if len(v) == 0 {
			return none
		}
		h.countRounds(v)
		return number(v.Median())
	})
}

func (h *headline) times(ours, stock bench.Values) string {
	text := ratio(ours, stock)
	if text == none {
		return none
	}
	h.countRounds(ours)
	h.countRounds(stock)
	return text + "×"
}

func (h *headline) countRounds(v bench.Values) {
	if h.rounds == 0 || len(v) < h.rounds {
		h.rounds = len(v)
	}
}

// basis says what the figures rest on. A round that has failed leaves fewer than were planned.
func (h *headline) basis() string {
	if h.rounds == 1 {
		return "Some figures are of a single round"
	}
	return fmt.Sprintf("The figures are medians of %d rounds", h.rounds)
}
