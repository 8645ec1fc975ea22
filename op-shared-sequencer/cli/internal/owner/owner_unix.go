//go:build unix

package owner

import (
	"fmt"
	"os"
	"syscall"
)

// Check fails if a directory is another user's, whose node could not read what this process writes.
func Check(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if st, ok := info.Sys().(*syscall.Stat_t); ok && int(st.Uid) != os.Geteuid() {
		return fmt.Errorf("%s belongs to another user: run the command as that user, with sudo -u '#%d'", dir, st.Uid)
	}
	return nil
}
