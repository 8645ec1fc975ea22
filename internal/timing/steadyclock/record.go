package steadyclock

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
)

const recordVersion = 1

// record ties a time that L1 has confirmed to the machine's monotonic clock.
type record struct {
	Version   int           `json:"version"`
	Boot      string        `json:"boot"`
	Epoch     time.Time     `json:"epoch"`
	Monotonic time.Duration `json:"monotonic"` // when it was written
}

// File carries a clock over a restart of the process, so that a step counts as one also then. It is of no use after a
// reboot. It is not safe for concurrent use.
type File struct {
	clock *Clock
	path  string
	boot  string
	saved time.Time // the epoch in the file
}

// NewFile returns the file of a clock, which need not exist.
func NewFile(c *Clock, path string) *File { return &File{clock: c, path: path, boot: bootID()} }

// Load sets the clock, before its first use. After an error the clock has the wall clock's time.
func (f *File) Load() error {
	data, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var r record
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err != nil {
		return fmt.Errorf("read the clock from %s: %w", f.path, err)
	}
	c := f.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	sameBoot := r.Boot == f.boot && f.boot != ""
	if _, monotonic := c.read(); r.Version == recordVersion && sameBoot && r.Monotonic <= monotonic {
		c.epoch = r.Epoch
		f.saved = r.Epoch
	}
	return nil
}

// Save writes the file if the clock has changed. It keeps no time that L1 has not confirmed: an operator who stops the
// node to correct its clock must not get the wrong time back.
func (f *File) Save() error {
	c := f.clock
	c.mu.Lock()
	_, monotonic := c.read()
	epoch, confirmed := c.epoch, c.confirmed
	c.mu.Unlock()
	if !confirmed || epoch.Sub(f.saved).Abs() < maxSlew/10 {
		return nil
	}
	data, err := json.Marshal(record{recordVersion, f.boot, epoch, monotonic})
	if err == nil {
		err = durable.Replace(durable.OS{}, f.path, data)
	}
	if err != nil {
		return fmt.Errorf("write the clock to %s: %w", f.path, err)
	}
	f.saved = epoch
	return nil
}
