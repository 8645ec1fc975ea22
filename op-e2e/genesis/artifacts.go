package genesis

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/carried"
)

// FindArtifacts returns the directory of the contract artifacts that this program carries. If it has none, it is the one
// `make contracts` writes to in the repository that dir is in.
func FindArtifacts(dir string) (string, error) {
	if len(carried.Contracts) > 0 {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("genesis: no directory to unpack the contracts to: set HOME or XDG_CACHE_HOME: %w", err)
		}
		return unpack(carried.Contracts, filepath.Join(cache, "op-shared-sequencer"))
	}
	return findBuilt(dir)
}

// unpack unpacks built contracts below dir, once, in the layout of the repository's build directory. Several processes may
// do so at a time.
func unpack(archive []byte, dir string) (string, error) {
	hash := sha256.Sum256(archive)
	home := filepath.Join(dir, "contracts-"+hex.EncodeToString(hash[:8]))
	contracts := filepath.Join(home, "contracts")
	artifacts := filepath.Join(contracts, "forge-artifacts")
	if _, err := os.Stat(artifacts); err == nil {
		return artifacts, nil
	}
	fail := func(err error) (string, error) { return "", fmt.Errorf("genesis: unpack the contracts: %w", err) }
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return fail(err)
	}
	if err := os.MkdirAll(home, 0o755); err != nil {
		return fail(err)
	}
	tmp, err := os.MkdirTemp(home, "contracts-*")
	if err != nil {
		return fail(err)
	}
	defer os.RemoveAll(tmp)
	if err := os.CopyFS(tmp, files); err != nil {
		return fail(err)
	}
	if err := os.Rename(tmp, contracts); err != nil {
		if _, there := os.Stat(artifacts); there != nil { // not by another process
			return fail(err)
		}
	}
	return artifacts, nil
}

// findBuilt walks up from dir to the repository's root.
func findBuilt(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	for at := dir; ; at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, "go.mod")); err == nil {
			artifacts := filepath.Join(at, "build", "contracts", "forge-artifacts")
			if _, err := os.Stat(artifacts); err != nil {
				return "", fmt.Errorf("genesis: no contract artifacts in %s: run `make contracts`", artifacts)
			}
			return artifacts, nil
		}
		if at == filepath.Dir(at) {
			return "", fmt.Errorf("genesis: no go.mod in or above %s: contract artifacts are looked for in the repository", dir)
		}
	}
}
