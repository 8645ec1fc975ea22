package budget

import (
	"slices"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Budget is what a leader may add to one subblock. The room is firm. The target is not: a bundle is indivisible, and
// may overshoot it. Half of both is kept for the fills until they have had their share.
type Budget struct {
	room      Size
	target    int // bytes
	chains    int
	turn      uint64 // decides between chains with equal loads
	leastFill int
	last      map[sequence.ChainID]int // see Pacer

	spent  Size
	load   map[sequence.ChainID]int // bytes of each chain, with what was forced
	filled bool
}

// available returns the room and the target for bundles and relays.
func (b *Budget) available() (room Size, target int) {
	if b.filled {
		return b.room, b.target
	}
	return Size{b.room.Bytes / 2, b.room.Items / 2}, b.target / 2
}

// Admits says whether a bundle over some chains is to be tried. Past the target, only chains below their equal share
// of it go on.
func (b *Budget) Admits(chains []sequence.ChainID) bool {
	_, target := b.available()
	return b.spent.Bytes < target || !slices.ContainsFunc(chains, func(c sequence.ChainID) bool { return b.load[c] >= target/b.chains })
}

// Fits says whether there is room for steps.
func (b *Budget) Fits(steps ...sequence.Step) bool {
	total := b.spent
	for i := range steps {
		total = total.Plus(Of(&steps[i]))
	}
	room, _ := b.available()
	return total.Within(room)
}

// Spend notes that steps are in the subblock.
func (b *Budget) Spend(steps ...sequence.Step) {
	for i := range steps {
		size := Of(&steps[i])
		b.spent = b.spent.Plus(size)
		b.load[steps[i].Chain] += size.Bytes
	}
}

// emptyStep is the most that a fill's step adds to its transactions.
var emptyStep = Size{Bytes: 5 + 9 + 33 + 1 + 1 + 5, Items: 6}

// forFills is what the transactions of all fills may take together.
func (b *Budget) forFills() Size {
	left := b.room.minus(b.spent).minus(Size{b.chains * emptyStep.Bytes, b.chains * emptyStep.Items})
	left.Bytes = min(left.Bytes, max(b.target-b.spent.Bytes, b.target/2))
	return left
}

// FillBytes is how much to ask of a chain's engine, at least 1. It exceeds an equal share, as other chains may leave
// theirs unused, but the requests together stay within a few times the target.
func (b *Budget) FillBytes(chain sequence.ChainID) uint64 {
	all := b.forFills().Bytes
	// Busy chains ask for no more than there is together, since a fill that has to be shortened runs twice.
	lastOfAll := 1
	for _, bytes := range b.last {
		lastOfAll += bytes
	}
	grown := min(2*b.last[chain], all*b.last[chain]/lastOfAll)
	return uint64(max(1, min(all, max(all/b.chains, grown, b.leastFill))))
}

// Share divides what is left between the fills, and returns each one's part: the size of a prefix of its transactions.
// The chain with the lowest load takes the next transaction, so a busy chain gets only what the others do not need.
func (b *Budget) Share(fills []sequence.Step) []Size {
	b.filled = true
	left, parts := b.forFills(), make([]Size, len(fills))
	load := make([]int, len(fills))
	var open []int
	for n := range fills {
		i := int((b.turn + uint64(n)) % uint64(len(fills)))
		load[i] = b.load[fills[i].Chain]
		open = append(open, i)
	}
	for len(open) > 0 {
		i := slices.MinFunc(open, func(x, y int) int { return load[x] - load[y] })
		rest := fills[i].Transactions[parts[i].Items:]
		if len(rest) == 0 || !ofTransaction(rest[0]).Within(left) {
			open = slices.DeleteFunc(open, func(x int) bool { return x == i })
			continue
		}
		size := ofTransaction(rest[0])
		left = left.minus(size)
		parts[i] = parts[i].Plus(size)
		load[i] += size.Bytes
	}
	return parts
}

// Prefix returns the first transactions that fit into a fill's part.
func Prefix(txs [][]byte, part Size) [][]byte {
	var total Size
	for i, tx := range txs {
		total = total.Plus(ofTransaction(tx))
		if !total.Within(part) {
			return txs[:i]
		}
	}
	return txs
}

func ofTransaction(tx []byte) Size { return Size{int(rlp.BytesSize(tx)), 1} }
