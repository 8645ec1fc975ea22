package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chaos/schedule"
)

const (
	// rejoinTime covers a start of op-node, the silence after which peers drop a connection, and catching up.
	rejoinTime = 30 * time.Second
	// mostBehind is the default chain-grace and a few rounds.
	mostBehind = 9 * time.Second
)

// promise is what must hold for one fault, if it meets no other trouble.
type promise struct {
	rule   Rule
	judged bool
	broken string
}

func (r *Record) promise(i int) promise {
	switch f := r.Faults[i]; f.Kind {
	case schedule.Flood:
		return promise{Exhausted, true, f.Harm}
	case schedule.Drain: // op-node waits for 4 s, and a transaction may miss one block
		crowded := slices.ContainsFunc(r.Faults, func(g Fault) bool { return g.Kind.OfRoom() && g.Began.Before(f.Ended) })
		by, short := f.Began.Add(Punctual), r.blockTime(schedule.Chains[0]) <= 2*time.Second
		return promise{Unanswered, f.Harm == "" || short && !crowded && r.keepsUp(f.Began, by) && r.alone(i, by), f.Harm}
	case schedule.Vanish:
		by, started, cutOff := f.Ended.Add(r.Schedule.Paced(rejoinTime)), false, false
		for _, st := range r.Statuses {
			if f.Hits(st.Node) && !st.Silent && st.At.After(f.Ended) && st.At.Before(by) {
				started = started || st.At.Sub(f.Ended) < r.Schedule.Paced(rejoinTime/3)
				cutOff = symptom{words: "the quorum is lost"}.shownBy(st) // its heads do not tell: L1 brings some on time
			}
		}
		for _, h := range r.Ours.Heads {
			if !cutOff && f.Hits(h.Node) && h.Seen.Before(by) && int64(h.Time) > f.Ended.Unix() && h.Seen.After(f.Ended) && h.Late() < r.Schedule.Paced(Punctual) {
				return promise{Absent, true, ""}
			}
		}
		// If it has started in time, and the others keep time, a busy machine is no excuse.
		able := r.keepsUp(f.Began, by) || started && r.Ours.timeline(schedule.Chains[0], r.Schedule.Operators).lag(by) < r.Schedule.Paced(Punctual)
		return promise{Absent, able && r.alone(i, by), "it was not with the others and on time by " + r.clock(by)}
	case schedule.HangUp: // an op-node that is killed or cut off leaves sessions behind too
		return promise{Evicted, f.Harm == "" || !r.disturbed(schedule.Chains[0], r.Began, f.Ended), f.Harm}
	case schedule.PostAhead, schedule.PostOthers:
		if f.Harm != "" {
			return promise{Dragged, r.alone(i, f.Ended), f.Harm}
		}
		late := cmp.Or(r.behind(f), r.depositsWait(f))
		return promise{Dragged, late == "" || r.keepsUp(f.Began, f.Ended) && r.alone(i, f.Ended), late}
	case schedule.LeaderStores, schedule.LeaderRuns, schedule.LeaderOvertime:
		wrong := cmp.Or(r.setAside(f), r.misled(f))
		fair := wrong == "" || r.keepsUp(f.Began, f.Ended) && r.alone(i, f.Ended)
		return promise{Misled, f.Harm != "" && fair, wrong}
	case schedule.Challenge, schedule.ChallengeLate: // the record's Differences break it
		return promise{rule: Diverged, judged: f.Harm != "" && len(r.Unrecovered) == 0}
	case schedule.DeadClients:
		late := r.behind(f)
		return promise{Behind, late == "" || r.keepsUp(f.Began, f.Ended) && r.alone(i, f.Ended), late}
	}
	return promise{}
}

// behind describes the first block that is later than a fault explains.
func (r *Record) behind(f Fault) string {
	for _, chain := range r.Schedule.PromisedChains() {
		t := r.Ours.timeline(chain, r.Schedule.Operators)
		for _, slot := range r.slots(t, chain) {
			most := r.Schedule.Paced(Punctual)
			if slot.Sub(f.Began) < r.Schedule.Paced(aftermath) {
				most = r.Schedule.Paced(mostBehind)
			}
			if slot.After(f.Began) && slot.Add(most).Before(f.Ended) && !t.onTime(slot, most) {
				return fmt.Sprintf("chain %d's block of %s was over %v late", chain, r.clock(slot), most)
			}
		}
	}
	return ""
}

// setAside describes the first status during a faulty leader's time in which another node calls a chain slow.
func (r *Record) setAside(f Fault) string {
	for _, st := range r.Statuses {
		during := st.At.After(f.Began) && st.At.Before(f.Ended)
		if during && !f.Hits(st.Node) && (symptom{troubles: []string{"slow_chain"}}).shownBy(st) {
			return fmt.Sprintf("node %d had set a healthy chain aside at %s", st.Node, r.clock(st.At))
		}
	}
	return ""
}

// misled describes the first block that is later than a faulty leader's turn explains.
func (r *Record) misled(f Fault) string {
	most := 2*r.blockTime(f.Chain) + r.Schedule.Paced(Punctual)
	for _, chain := range r.Schedule.PromisedChains() {
		t := r.Ours.timeline(chain, r.Schedule.Operators)
		for _, slot := range r.slots(t, chain) {
			if slot.After(f.Began) && slot.Add(most).Before(f.Ended) && !t.onTime(slot, most) {
				return fmt.Sprintf("chain %d's block of %s was over %v late", chain, r.clock(slot), most)
			}
		}
	}
	return ""
}

// mostOriginAge is for how many L1 block times a chain may keep an L1 origin.
const mostOriginAge = 5

// depositsWait describes the first chain that keeps an L1 origin for too long during a fault.
func (r *Record) depositsWait(f Fault) string {
	for _, chain := range r.Schedule.PromisedChains() {
		since := map[common.Hash]uint64{}
		for _, h := range r.Ours.timeline(chain, r.Schedule.Operators) {
			if h.Seen.Before(f.Began) || h.Seen.After(f.Ended) {
				continue
			}
			since[h.Origin] = cmp.Or(since[h.Origin], h.Time)
			if h.Time > since[h.Origin]+mostOriginAge*r.Schedule.L1BlockTime() {
				return fmt.Sprintf("chain %d had taken no deposits for %d s at %s", chain, h.Time-since[h.Origin], r.clock(h.Seen))
			}
		}
	}
	return ""
}

// keepsUp says whether the machine does between two times.
func (r *Record) keepsUp(from, until time.Time) bool {
	for at := from; at.Before(until); at = at.Add(time.Second) {
		if r.overloaded(at) {
			return false
		}
	}
	return true
}

// alone says whether no other fault delays blocks from a fault's beginning until some time.
func (r *Record) alone(i int, until time.Time) bool {
	others, from := *r, r.Faults[i].Began
	others.Faults = slices.Delete(slices.Clone(r.Faults), i, i+1)
	if r.Faults[i].Kind.OfLeader() { // they never overlap, and one must not excuse the next
		others.Faults = slices.DeleteFunc(others.Faults, func(f Fault) bool { return f.Kind.OfLeader() })
	}
	return !slices.ContainsFunc(schedule.Chains, func(chain uint64) bool { return others.disturbed(chain, from, until) }) &&
		!slices.ContainsFunc(others.Faults, func(f Fault) bool { // a node needs both to start
			return (f.Kind.OfL1() || f.Kind.OfBeacon()) && f.Began.Before(until) && f.Ended.After(from)
		})
}

func (r *Record) broken() (v violations) {
	for i, f := range r.Faults {
		if p := r.promise(i); p.judged && p.broken != "" {
			v.add(p.rule, "%v: %s", f.Fault, p.broken)
		}
	}
	return v
}
