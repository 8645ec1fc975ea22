package schedule

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Kind of fault.
type Kind string

const (
	Stop          Kind = "stop"           // SIGTERM, and a start at the fault's end
	Kill          Kind = "kill"           // the same with SIGKILL
	KillConfirmed Kind = "kill-confirmed" // Kill of all operators' op-nodes, just after one has confirmed a bundle
	Pause         Kind = "pause"          // SIGSTOP
	Slow          Kind = "slow"           // SIGSTOP for three quarters of each second
	SlowChain     Kind = "slow-chain"     // a chain's clients answer op-node after Amount ms
	CutEngine     Kind = "cut-engine"     // no packets pass between an op-node and one of its clients
	Partition     Kind = "partition"      // no packets pass between some nodes and any other
	L1Fail        Kind = "l1-fail"        // L1 answers 503
	L1Slow        Kind = "l1-slow"        // L1 answers after Amount ms
	L1Lag         Kind = "l1-lag"         // L1 is Amount blocks behind
	L1Stall       Kind = "l1-stall"       // L1's head stands still
	BeaconFail    Kind = "beacon-fail"    // the beacon node answers 404
	BeaconHang    Kind = "beacon-hang"    // the beacon node does not answer
	Reorg         Kind = "reorg"          // L1 replaces Amount blocks
	Clock         Kind = "clock"          // the clocks of an op-node and its clients are off by Amount seconds
	DiskFull      Kind = "disk-full"      // the disk of an op-node and its clients is full
	Overload      Kind = "overload"       // plain transactions and bundles ask for four times the gas of a chain's blocks
	Throttle      Kind = "throttle"       // the same with DA bytes, of which the chain's batcher allows few
	RareBatches   Kind = "rare-batches"   // a chain's batcher posts only every Amount L1 blocks
	DeadClients   Kind = "dead-clients"   // Kill of the first chain's client at one operator, and of the second's at another
	Vanish        Kind = "vanish"         // Kill of an op-node whose peers get no FIN. It returns at another address
	Flood         Kind = "flood"          // more idle WebSockets than an op-node has descriptors
	Drain         Kind = "drain"          // Stop of an op-node at whose gateway wallets wait for receipts
	PostAhead     Kind = "post-ahead"     // the third chain's owner posts blocks up to the fault's end, in place of its batcher
	PostOthers    Kind = "post-others"    // it posts nothing, and at the fault's end replaces all blocks that are not safe
	HangUp        Kind = "hang-up"        // callers of an op-node's public RPC hang up before their answers

	// One operator leads with a transaction that costs the others time, on the first chain.
	LeaderStores   Kind = "leader-stores"   // it is quick to run, and takes over a block time to store
	LeaderRuns     Kind = "leader-runs"     // it runs for nearly two block times, and comes without a forecast
	LeaderOvertime Kind = "leader-overtime" // it is forecast and runs long, and the leader keeps its proposal back

	// A batch of the chain with Alt-DA is challenged, and nobody resolves that.
	Challenge     Kind = "challenge"      // the batcher can post its blocks again
	ChallengeLate Kind = "challenge-late" // the sequencing window passes first, so the chain loses them
)

// durations are the least and the most seconds that a fault lasts.
var durations = map[Kind][2]int{
	Stop: {1, 30}, Kill: {1, 30}, KillConfirmed: {3, 15}, Pause: {3, 30}, Slow: {10, 30},
	SlowChain: {40, 70}, CutEngine: {5, 30}, Partition: {5, 30},
	L1Fail: {20, 70}, L1Slow: {20, 50}, L1Lag: {20, 70}, L1Stall: {30, 100}, BeaconFail: {45, 80}, BeaconHang: {45, 80},
	Reorg: {0, 0}, Clock: {5, 15}, DiskFull: {10, 25}, Overload: {20, 40}, Throttle: {25, 45},
	DeadClients: {45, 90}, Vanish: {1, 8}, Flood: {10, 25}, Drain: {3, 10}, RareBatches: {45, 300},
	PostAhead: {45, 120}, PostOthers: {140, 170}, HangUp: {15, 40},
	LeaderStores: {35, 50}, LeaderRuns: {35, 50}, LeaderOvertime: {35, 50},
	Challenge: {70, 80}, ChallengeLate: {70, 80},
}

// Kinds are all kinds of faults.
func Kinds() []Kind { return slices.Sorted(maps.Keys(durations)) }

// OfL1 says whether the kind spoils the answers of L1's execution client.
func (k Kind) OfL1() bool { return strings.HasPrefix(string(k), "l1-") }

// OfBeacon says whether it spoils those of the beacon node.
func (k Kind) OfBeacon() bool { return strings.HasPrefix(string(k), "beacon-") }

// OfRoom says whether it makes the room in a chain's blocks scarce.
func (k Kind) OfRoom() bool { return k == Overload || k == Throttle }

// OfOwner says whether the owner of the Bystander posts blocks that nobody has agreed on.
func (k Kind) OfOwner() bool { return k == PostAhead || k == PostOthers }

// OfChallenge says whether it lets a challenge expire.
func (k Kind) OfChallenge() bool { return k == Challenge || k == ChallengeLate }

// OfLeader says whether it is a faulty leader's tactic.
func (k Kind) OfLeader() bool { return strings.HasPrefix(string(k), "leader-") }

func (k Kind) reconfiguresBatcher() bool { return k == Throttle || k == RareBatches }

// needsSet says whether it is between operators.
func (k Kind) needsSet() bool {
	return k == Partition || k == DeadClients || k == Vanish || k.OfLeader()
}

// Program is what a process runs.
type Program string

const (
	Node    Program = "op-node"
	Engine  Program = "engine"
	Batcher Program = "op-batcher"
)

// Fault is one thing that goes wrong for a while.
type Fault struct {
	Kind    Kind
	At, For time.Duration
	Program Program `json:",omitempty"` // of faults that signal processes
	Nodes   []int   `json:",omitempty"` // none for batchers, reorgs and room
	Chain   uint64  `json:",omitempty"`
	Amount  int     `json:",omitempty"` // see the kinds
}

// Hits says whether the fault concerns a node.
func (f Fault) Hits(node int) bool { return len(f.Nodes) == 0 || slices.Contains(f.Nodes, node) }

// ChainAt is the chain that it concerns at a node that it hits.
func (f Fault) ChainAt(node int) uint64 {
	if i := slices.Index(f.Nodes, node); f.Kind == DeadClients && i >= 0 {
		return Chains[i]
	}
	return f.Chain
}

// lever names what the fault takes hold of at each of its nodes.
func (f Fault) lever() string {
	switch {
	case f.Program != "":
		return fmt.Sprint(f.Program, f.Chain)
	case f.Kind.OfRoom():
		return fmt.Sprint("room", f.Chain)
	case f.Kind.OfOwner():
		return "owner"
	case f.Kind.OfL1():
		return "l1"
	case f.Kind.OfBeacon():
		return "beacon"
	}
	return string(f.Kind)
}

// gap separates two faults that take hold of the same thing.
const gap = 8 * time.Second

func (f Fault) conflicts(g Fault) bool {
	if f.Kind == Vanish && g.Kind == Vanish { // a peer that restarts forgets its dead connections, and would let the first one in
		return (f.At - g.At).Abs() < MinLength
	}
	apart := f.At >= g.At+g.For+gap || g.At >= f.At+f.For+gap
	if f.Program == g.Program && (f.Kind == DeadClients || g.Kind == DeadClients) { // each chain keeps a quorum of clients
		return !apart
	}
	if f.Kind.OfLeader() && g.Kind.OfLeader() { // a set of four tolerates one
		return !apart
	}
	if f.Kind.reconfiguresBatcher() && g.Kind.reconfiguresBatcher() && f.Chain == g.Chain {
		return !apart
	}
	return !apart && f.lever() == g.lever() && (len(f.Nodes) == 0 || slices.ContainsFunc(f.Nodes, g.Hits))
}

func (f Fault) String() string {
	text := string(f.Kind)
	if f.Program != "" {
		text += " " + string(f.Program)
	}
	if f.Chain != 0 {
		text += fmt.Sprintf(" of chain %d", f.Chain)
	}
	if f.Amount != 0 {
		unit := map[Kind]string{SlowChain: "ms", L1Slow: "ms", L1Lag: "blocks", Reorg: "blocks", RareBatches: "L1 blocks", Clock: "s"}[f.Kind]
		text += fmt.Sprintf(" by %d %s", f.Amount, unit)
	}
	if len(f.Nodes) > 0 {
		text += fmt.Sprintf(" at nodes %v", f.Nodes)
	}
	return text
}
