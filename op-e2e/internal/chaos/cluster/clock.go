package cluster

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
)

// Machine code of Go's time.now on linux/amd64, in runtime/time_linux_amd64.s.
var (
	// loadSeconds begins with the five bytes that load the wall clock's seconds into AX.
	loadSeconds = []byte("\x48\x8b\x44\x24\x10\x48\x8b\x7c\x24\x18\x48\x8b\x0c\x24\x48\x69\xc9\x00\xca\x9a\x3b")
	// withoutVDSO begins the path for kernels without a vDSO, which never runs.
	withoutVDSO = []byte("\x48\xc7\xc0\xe4\x00\x00\x00\x0f\x05")
)

// clock is the address of the seconds that a program adds to its wall clock. Go reads the time without a C library, so
// libfaketime cannot move it. The monotonic clock stays as it is, as in a step by NTP.
type clock int64

// addClock changes a Go program so that its time.Now adds an offset, which is 0 at each start.
func addClock(code []byte) (clock, error) {
	file, err := elf.NewFile(bytes.NewReader(code))
	if err != nil {
		return 0, err
	}
	text := file.Section(".text")
	load := bytes.Index(code, loadSeconds)
	if file.Type != elf.ET_EXEC || text == nil || load < 0 {
		return 0, errors.New("it is no Go program for linux/amd64 with fixed addresses")
	}
	distance := bytes.Index(code[load:min(load+128, len(code))], withoutVDSO)
	if distance < 0 {
		return 0, errors.New("its time.now is of an unknown Go version")
	}
	spare := load + distance
	jump := func(from, to int) []byte { return binary.LittleEndian.AppendUint32([]byte{0xe9}, uint32(to-from-5)) }
	addToAX := []byte{0x48, 0x05, 0, 0, 0, 0}
	copy(code[spare:], slices.Concat(loadSeconds[:5], addToAX, jump(spare+11, load+5)))
	copy(code[load:], jump(load, spare))
	return clock(text.Addr-text.Offset) + clock(spare+7), nil
}

// copyWithClock writes a copy of a program that has such a clock.
func copyWithClock(program, to string) (clock, error) {
	code, err := os.ReadFile(program)
	if err != nil {
		return 0, err
	}
	c, err := addClock(code)
	if err != nil {
		return 0, fmt.Errorf("the clock of %s cannot be moved: %w", program, err)
	}
	return c, os.WriteFile(to, code, 0o755)
}

// set moves the clock of a child process that runs such a copy.
func (c clock) set(pid, seconds int) error {
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer memory.Close()
	_, err = memory.WriteAt(binary.LittleEndian.AppendUint32(nil, uint32(seconds)), int64(c))
	return err
}
