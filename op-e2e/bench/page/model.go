package main

import (
	"fmt"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/bench"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/scaling"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// The assumptions of docs/hardware.md.
const (
	transferGas  = 21_000
	transferSize = 109 // bytes in a subblock (TestBytesPerSubblock)
	cores        = 16
	lightLoad    = 10 // transfers a second on each chain
	largeChains  = 29
	largeMgas    = 60 // a second, on each of them
)

// costs are what the steps of a slot take on one client, in milliseconds.
type costs struct {
	vote, perByte, execute float64
	seal, sealPerTransfer  float64
}

// costs is false if the report lacks a part.
func (r *results) costs(client string) (c costs, ok bool) {
	light, full := r.of(bench.Ours, client, bench.LightSeal), r.of(bench.Ours, client, bench.TransferSeal)
	known := slices.IndexFunc(r.Follower, func(f bench.Follower) bool { return f.Workload == "transfers" && f.Known })
	four := slices.DeleteFunc(slices.Clone(r.Operators), func(o bench.Operators) bool { return o.Operators != 4 })
	if len(light) == 0 || len(full) == 0 || known < 0 || len(four) != 2 {
		return c, false
	}
	small, large := four[0], four[1]
	c.perByte = (large.CPU - small.CPU) / float64(large.Bytes-small.Bytes)
	c.vote = max(0, small.P50-3*small.OneWayDelay-c.perByte*float64(small.Bytes)) / 2
	c.execute = r.Follower[known].Verify.Median() / float64(r.Follower[known].Transactions)
	c.seal = light.Median()
	c.sealPerTransfer = full.Median()
	return c, true
}

func (r *results) inputs() string {
	a, okA := r.costs(r.Client)
	b, okB := r.costs(bench.OurGeth)
	if !okA || !okB {
		return ""
	}
	row := func(name string, unit, a, b float64) []string {
		return []string{name, number(unit * a), number(unit * b)}
	}
	perMgas := func(client string) float64 { return 1 / r.of(bench.Ours, client, bench.TransferGasPerCPU).Median() }
	return table([][]string{
		row("A round of votes, without the network, ms", 1, a.vote, b.vote),
		row("Receiving and hashing a subblock, ms per MB", 1e6, a.perByte, b.perByte),
		row("Executing a transfer that the mempool has, µs", 1e3, a.execute, b.execute),
		row("Sealing a light block, ms", 1, a.seal, b.seal),
		row("Sealing a full block, µs per transfer", 1e3, a.sealPerTransfer, b.sealPerTransfer),
		row(fmt.Sprintf("Cores that %d chains at %d Mgas/s would occupy", largeChains, largeMgas), largeChains*largeMgas, perMgas(r.Client), perMgas(bench.OurGeth)),
	}, "cost", r.Client, bench.OurGeth)
}

// set is operators and their chains.
type set struct {
	name             string
	delay            [][]time.Duration
	chains, gigabits float64
}

func milliseconds(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }

// keepsUp says whether the commits of a slot under its worst leader, and its two seals, fit into a second.
func (s set) keepsUp(c costs, subblocks, transfersPerChain int) bool {
	txs := s.chains * float64(transfersPerChain)
	perCore, size := txs/min(s.chains, cores), txs*transferSize/float64(subblocks)
	var commit time.Duration
	for leader := range s.delay {
		commit = max(commit, scaling.Estimate(&scaling.Setup{
			Delay: s.delay, Bandwidth: s.gigabits * 125e6, Bytes: int(size), Leader: leader,
			Check: milliseconds(c.perByte*size + c.execute*perCore/float64(subblocks)), Vote: milliseconds(c.vote),
		}))
	}
	return time.Duration(subblocks)*commit+2*milliseconds(max(c.seal, c.sealPerTransfer*perCore)) <= time.Second
}

// most is the largest number up to a limit that fits, or 0.
func most(limit int, fits func(int) bool) int {
	return sort.Search(limit, func(n int) bool { return !fits(n + 1) })
}

func (r *results) model() string {
	var rows [][]string
	for _, s := range []set{
		{"regional, 1 Gbit/s", scaling.Uniform(4, 25*time.Millisecond), bench.Chains, 1},
		{"global, 1 Gbit/s", scaling.Continents(4, 3, 3), largeChains, 1},
		{"global, 10 Gbit/s", scaling.Continents(4, 3, 3), largeChains, 10},
	} {
		for _, client := range []string{r.Client, bench.OurGeth} {
			c, ok := r.costs(client)
			if !ok {
				return ""
			}
			row := []string{s.name, client, strconv.Itoa(most(protocol.MaxSubblocks, func(n int) bool { return s.keepsUp(c, n, lightLoad) }))}
			for _, subblocks := range []int{1, 2, 5} {
				transfers := most(1e6, func(n int) bool { return s.keepsUp(c, subblocks, n) })
				row = append(row, strconv.Itoa(transfers*transferGas/1e6))
			}
			rows = append(rows, row)
		}
	}
	return table(rows, "set", "client", "most subblocks a slot, under light load", "most Mgas/s per chain with 1 subblock", "with 2", "with 5")
}
