// Package growth measures how stores grow on the disk before and after pruning has begun, for `make bench-disk`.
package growth

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"testing"
)

const (
	windows = 6   // the first fills a store, the second lets it settle, and the rest are compared in halves
	samples = 200 // of a window
)

// Measure calls write with 1, 2, 3 and so on, for several times the window of writes that the stores keep. It prints a row
// for each path. Pruning makes sizes a sawtooth, so growth is the difference between the peaks of two long periods.
func Measure(b *testing.B, unit string, window int, write func(n int), paths ...string) {
	peaks := make([][windows]int64, len(paths))
	for n := range windows * window {
		write(n + 1)
		if (n+1)%(window/samples) != 0 {
			continue
		}
		for i, path := range paths {
			peaks[i][n/window] = max(peaks[i][n/window], Size(path))
		}
	}
	for i, p := range peaks {
		if p[0] == 0 {
			b.Fatalf("%s was not written", paths[i])
		}
		early, late := max(p[2], p[3]), max(p[4], p[5])
		fmt.Printf("growth: %-22s keeps %6d, peak %5.1f MB; bytes a %s: %d before pruning, %d after\n", filepath.Base(paths[i]), window,
			float64(max(early, late))/1e6, unit, p[0]/int64(window), (late-early)/int64(2*window))
	}
}

// Size returns the bytes of a file, or of all files in a directory. It skips those that vanish meanwhile.
func Size(path string) (bytes int64) {
	_ = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			bytes += info.Size()
		}
		return nil
	})
	return bytes
}
