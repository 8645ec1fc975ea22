package growth

import (
	"fmt"
	"runtime"
	"time"
)

// LiveHeap returns the bytes that survive garbage collection. A test that compares two values must not be parallel.
func LiveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // pools and finalizers take two
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// PrintStart prints a row of `make bench-age` for a store that was just opened and written to, given the time and the
// LiveHeap before that.
func PrintStart(store, dir string, began time.Time, heap int64) {
	took := time.Since(began)
	fmt.Printf("| %s | %.1f GB | %.2f s | %d MB |\n", store, float64(Size(dir))/1e9, took.Seconds(), max(LiveHeap()-heap, 0)/1e6)
}
