package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/generator"
)

// mountDisk gives a directory a small file system of its own, in memory.
func mountDisk(dir string) (unmount func() error, _ error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1g"); err != nil {
		return nil, fmt.Errorf("mounting a tmpfs needs root: %w", err)
	}
	return func() error { return syscall.Unmount(dir, syscall.MNT_DETACH) }, nil
}

// fillDisk keeps a directory of mountDisk full until ctx ends.
func fillDisk(ctx context.Context, dir string) error {
	ballast, err := os.Create(filepath.Join(dir, "ballast"))
	if err != nil {
		return err
	}
	zeros := make([]byte, 1<<20)
	for ctx.Err() == nil {
		if _, err := ballast.Write(zeros); err != nil {
			generator.Sleep(ctx, 100*time.Millisecond)
		}
	}
	return errors.Join(ballast.Close(), os.Remove(ballast.Name()))
}
