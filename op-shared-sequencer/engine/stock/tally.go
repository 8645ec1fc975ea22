package stock

import "hash/maphash"

// tally counts keys by their hashes. Most keys that a block reads were changed by no recent one, and it spares them a
// search of every layer. Keys of abandoned branches stay counted, which only costs that search.
type tally []int32

const tallySize = 1 << 19

var tallySeed = maphash.MakeSeed()

func placeOf[K comparable](key K) uint64 { return maphash.Comparable(tallySeed, key) % tallySize }

// add counts the keys of values n more times.
func (t *tally) add(v values, n int32) {
	if *t == nil {
		*t = make(tally, tallySize)
	}
	for addr := range v.accounts {
		(*t)[placeOf(addr)] += n
	}
	for at := range v.slots {
		(*t)[placeOf(at)] += n
	}
}

// mayHave is false only if the key is not counted.
func mayHave[K comparable](t tally, key K) bool { return t != nil && t[placeOf(key)] != 0 }
