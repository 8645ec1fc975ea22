package command

import (
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/abis"
)

// abiFolders reads an app's ABIs again from time to time, as developers compile while the network runs.
type abiFolders struct {
	dirs  []string
	set   *abis.Set
	until time.Time
}

// keptFor is how many times longer a set is kept than it took to read. So reading takes little of a suite with many reverts.
const keptFor = 20

func (f *abiFolders) current() *abis.Set {
	began := time.Now()
	if began.After(f.until) {
		f.set, _ = abis.ReadOrUsual(f.dirs...) // during a build, what is there will do
		f.until = time.Now().Add(keptFor * time.Since(began))
	}
	return f.set
}
