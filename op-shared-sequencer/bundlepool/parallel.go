package bundlepool

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// mapOnAllCores is for decoding many bundles, of which recovering their signers is the most.
func mapOnAllCores[T, R any](in []T, f func(T) R) []R {
	out := make([]R, len(in))
	var taken atomic.Int64
	var workers sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), len(in)) {
		workers.Go(func() {
			for i := taken.Add(1) - 1; i < int64(len(in)); i = taken.Add(1) - 1 {
				out[i] = f(in[i])
			}
		})
	}
	workers.Wait()
	return out
}
