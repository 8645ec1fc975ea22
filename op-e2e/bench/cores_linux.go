package bench

import (
	"errors"
	"fmt"
	"os"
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

// awayFrom runs f while this process leaves a core to others.
func awayFrom(core int, f func() error) error {
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return fmt.Errorf("reading this process's cores: %w", err)
	}
	others := allowed
	others.Clear(core)
	if err := confine(&others); err != nil {
		return err
	}
	return errors.Join(f(), confine(&allowed))
}

// confine moves all threads of this process. It goes over them twice, as one that was not yet moved may have started another.
func confine(cores *unix.CPUSet) error {
	for range 2 {
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return fmt.Errorf("listing this process's threads: %w", err)
		}
		for _, thread := range threads {
			id, _ := strconv.Atoi(thread.Name())
			if err := unix.SchedSetaffinity(id, cores); err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("moving this process to other cores: %w", err)
			}
		}
	}
	return nil
}
