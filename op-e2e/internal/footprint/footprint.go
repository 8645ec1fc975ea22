// Package footprint measures what a process on this machine holds: its memory, goroutines, descriptors and files.
package footprint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
)

var (
	heapLine       = regexp.MustCompile(`(?m)^# HeapAlloc = (\d+)`)
	goroutinesLine = regexp.MustCompile(`^goroutine profile: total (\d+)`)
	peakLine       = regexp.MustCompile(`(?m)^VmHWM:\s+(\d+) kB`)
	residentLine   = regexp.MustCompile(`(?m)^VmRSS:\s+(\d+) kB`)
)

// Profiler is the port at which a Go program serves pprof on the loopback.
type Profiler int

// Heap returns the live bytes, and writes their profile to a file.
func (p Profiler) Heap(ctx context.Context, file string) (int, error) {
	// It takes a second collection to empty the pools of buffers.
	if _, err := p.profile(ctx, "heap?gc=1", file); err != nil {
		return 0, err
	}
	text, err := p.profile(ctx, "heap?gc=1&debug=1", os.DevNull)
	if err != nil {
		return 0, err
	}
	return figure("the heap's profile", text, heapLine)
}

// Goroutines returns their number, and writes their stacks to a file.
func (p Profiler) Goroutines(ctx context.Context, file string) (int, error) {
	text, err := p.profile(ctx, "goroutine?debug=1", file)
	if err != nil {
		return 0, err
	}
	return figure("the goroutines' profile", text, goroutinesLine)
}

func (p Profiler) profile(ctx context.Context, query, file string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/debug/pprof/%s", p, query), nil)
	if err != nil {
		return nil, err
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	return data, os.WriteFile(file, data, 0o644)
}

// Descriptors counts a process's open files and sockets.
func Descriptors(pid int) (int, error) {
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	return len(open), err
}

// Resident returns the bytes of a process that are in memory, garbage included.
func Resident(pid int) (int, error) { return memory(pid, residentLine) }

// Peak returns the most that Resident has been.
func Peak(pid int) (int, error) { return memory(pid, peakLine) }

func memory(pid int, line *regexp.Regexp) (int, error) {
	file := fmt.Sprintf("/proc/%d/status", pid)
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	kibibytes, err := figure(file, text, line)
	return kibibytes << 10, err
}

// Disk adds up the lengths of the files below a directory, which a running program may change meanwhile.
func Disk(dir string) (bytes int, _ error) {
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) && path != dir {
			return nil
		}
		if err == nil && info.Mode().IsRegular() {
			bytes += int(info.Size())
		}
		return err
	})
	return bytes, err
}

func figure(what string, text []byte, line *regexp.Regexp) (int, error) {
	found := line.FindSubmatch(text)
	if found == nil {
		return 0, fmt.Errorf("%s has no line like %s", what, line)
	}
	return strconv.Atoi(string(found[1]))
}
