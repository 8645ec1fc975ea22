package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/mod/module"
	"golang.org/x/mod/sumdb/dirhash"

	"github.com/op-shared-sequencer/op-shared-sequencer/ops/gomod"
)

// locate downloads the modules that go.mod pins for the queues and returns their
// directories and go.sum hashes by the import path the workspace uses.
func locate(repo string, progress func(string, ...any)) (dirs, sums map[string]string, err error) {
	pins, err := gomod.Read(repo)
	if err != nil {
		return nil, nil, err
	}
	dirs, sums = map[string]string{}, map[string]string{}
	for _, q := range queues {
		v, want, err := pins.Module(q.Module)
		if err != nil {
			return nil, nil, err
		}
		progress("verifying %s", v)
		dir, err := verified(repo, v, want, "go.sum")
		if err != nil {
			return nil, nil, err
		}
		dirs[q.Module], sums[q.Module] = dir, want
	}
	return dirs, sums, nil
}

// verified downloads a module and returns its directory, if it has the hash that a file pins. The extracted files are hashed,
// not only the archive they came from.
func verified(repo string, v module.Version, want, pinnedIn string) (string, error) {
	m, err := download(repo, v)
	if err != nil {
		return "", err
	}
	if m.Sum != want {
		return "", fmt.Errorf("%s has the hash %s, but %s says %s", v, m.Sum, pinnedIn, want)
	}
	have, err := dirhash.HashDir(m.Dir, v.String(), dirhash.Hash1)
	if err != nil {
		return "", fmt.Errorf("hashing %s: %w", v, err)
	}
	if have != want {
		return "", fmt.Errorf("%s in the module cache is not what %s says (have %s, want %s): run `go clean -modcache`", v, pinnedIn, have, want)
	}
	return m.Dir, nil
}

// downloaded is a module in the module cache, as `go mod download` describes it.
type downloaded struct{ Version, Sum, Dir, Error string }

// download puts a module into the module cache.
func download(repo string, v module.Version) (downloaded, error) {
	cmd := exec.Command("go", "mod", "download", "-json", v.String())
	cmd.Dir = repo
	cmd.Env = append(os.Environ(), "GOWORK=off")
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	runErr := cmd.Run()
	var m downloaded
	if err := json.Unmarshal(out.Bytes(), &m); err != nil || runErr != nil || m.Error != "" {
		return m, fmt.Errorf("downloading %s: %s%s", v, m.Error, strings.TrimSpace(errOut.String()))
	}
	return m, nil
}
