package keygen

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/ethereum/go-ethereum/common"
)

// MaxParts is into how many parts a key is split at most.
const MaxParts = 64

// fewParts is how many parts are cheap enough: each costs its holder a share for every ciphertext.
const fewParts = 16

// Member is an operator.
type Member struct {
	Address common.Address
	Power   uint64
}

// Committee says who is to have which parts of a key.
type Committee struct {
	Members   []Member
	Owners    []uint8 // for each part, its member's place
	Threshold uint64  // how many parts open a ciphertext
}

// Apportion splits a key by power. Members with more than two thirds of the power have the threshold, and members with a
// third have not. If the parts are in exact proportion to the power, the honest ones in any two thirds have it too: so
// the votes for a height always have enough shares, whatever the others put into theirs.
func Apportion(members []Member) (Committee, error) {
	var total, unit uint64
	for _, m := range members {
		total += m.Power
		for b := m.Power; b != 0; {
			unit, b = b, unit%b
		}
	}
	if total == 0 {
		return Committee{}, errors.New("there are no operators")
	}
	for parts := min(total/unit, uint64(max(len(members), fewParts))); parts <= MaxParts; parts++ {
		counts := divide(members, total, parts)
		faulty, third := mostParts(members, counts, (total-1)/3), mostParts(members, counts, total/3)
		c := Committee{Members: members, Threshold: third + 1}
		if c.Threshold > parts-faulty {
			continue
		}
		c.Threshold = max(c.Threshold, parts-2*faulty)
		for i, n := range counts {
			c.Owners = append(c.Owners, bytes.Repeat([]byte{uint8(i)}, int(n))...)
		}
		return c, nil
	}
	return Committee{}, fmt.Errorf("the power of the %d operators cannot be expressed in %d parts of a key: make it more even", len(members), MaxParts)
}

// divide gives out parts by the largest remainder.
func divide(members []Member, total, parts uint64) []uint64 {
	counts, rests, left := make([]uint64, len(members)), make([]uint64, len(members)), parts
	for i, m := range members {
		high, low := bits.Mul64(m.Power, parts)
		counts[i], rests[i] = bits.Div64(high, low, total)
		left -= counts[i]
	}
	for range left {
		i := slices.Index(rests, slices.Max(rests))
		counts[i], rests[i] = counts[i]+1, 0
	}
	return counts
}

// mostParts returns how many parts members can have who together have at most some power.
func mostParts(members []Member, counts []uint64, power uint64) (most uint64) {
	least := slices.Repeat([]uint64{power + 1}, MaxParts+1) // the power that so many parts take
	least[0] = 0
	for i, m := range members {
		for n := uint64(MaxParts); n >= max(counts[i], 1); n-- {
			if least[n] = min(least[n], least[n-counts[i]]+m.Power); least[n] <= power {
				most = max(most, n)
			}
		}
	}
	return most
}

// Place returns an operator's place among the members, -1 if it is none of them.
func (c *Committee) Place(operator common.Address) int {
	return slices.IndexFunc(c.Members, func(m Member) bool { return m.Address == operator })
}

// Owner returns whose a part is, zero if there is no such part.
func (c *Committee) Owner(part uint8) common.Address {
	if int(part) >= len(c.Owners) {
		return common.Address{}
	}
	return c.Members[c.Owners[part]].Address
}

// partsOf lists the parts of the member at a place.
func (c *Committee) partsOf(member int) (parts []uint8) {
	for i, owner := range c.Owners {
		if int(owner) == member {
			parts = append(parts, uint8(i))
		}
	}
	return parts
}

// quorum says whether messages, each of another member, are from more than two thirds of the power.
func (c *Committee) quorum(of []Message) bool {
	var total, have uint64
	for _, m := range c.Members {
		total += m.Power
	}
	for _, m := range of {
		have += c.Members[m.From].Power
	}
	return have > total*2/3
}

func (c *Committee) check() error {
	if len(c.Owners) > MaxParts || slices.ContainsFunc(c.Owners, func(m uint8) bool { return int(m) >= len(c.Members) }) {
		return errors.New("a key has too many parts, or one of no member")
	}
	return nil
}

// fits says whether a member has as many parts as something is said about.
func (c *Committee) fits(member uint8, parts [][]byte) bool {
	return int(member) < len(c.Members) && len(parts) == len(c.partsOf(int(member)))
}
