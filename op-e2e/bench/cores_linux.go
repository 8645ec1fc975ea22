package bench

import (
	"fmt"
	"os/exec"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// ownCores returns so many of the cores that this process may use.
func ownCores(n int) (cores []int, _ error) {
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return nil, fmt.Errorf("reading this process's cores: %w", err)
	}
	if allowed.Count() < n {
		return nil, fmt.Errorf("%d operators need a core each, and this process may use %d", n, allowed.Count())
	}
	for core := 0; len(cores) < n; core++ {
		if allowed.IsSet(core) {
			cores = append(cores, core)
		}
	}
	return cores, nil
}

// pin has a command run on one core from its start, so that it also sizes its thread pools for that.
func pin(cmd *exec.Cmd, core int) error {
	taskset, err := exec.LookPath("taskset")
	if err != nil {
		return fmt.Errorf("pinning %s to a core: %w: install util-linux", cmd.Path, err)
	}
	cmd.Args = slices.Concat([]string{taskset, "--cpu-list", strconv.Itoa(core), cmd.Path}, cmd.Args[1:])
	cmd.Path = taskset
	return nil
}
