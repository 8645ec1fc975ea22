// Package gomod reads which modules the repository pins. It reads go.mod and go.sum themselves: the go command would
// load the whole module graph first.
package gomod

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
)

// Pins are the modules that go.mod requires, with their hashes.
type Pins struct {
	mod *modfile.File
	sum string // go.sum
}

// Read reads go.mod and go.sum of the repository at root.
func Read(root string) (*Pins, error) {
	mod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return nil, err
	}
	sum, err := os.ReadFile(filepath.Join(root, "go.sum"))
	if err != nil {
		return nil, err
	}
	pins, err := parse(mod, sum)
	if err != nil {
		return nil, err
	}
	// The main module cannot have the replacement by op-geth: see its go.mod.
	path := filepath.Join(root, "op-geth-patches", "go.mod")
	if mod, err = os.ReadFile(path); err != nil {
		return nil, err
	}
	fork, err := modfile.Parse(path, mod, nil)
	if err != nil {
		return nil, err
	}
	pins.mod.Replace = fork.Replace
	return pins, nil
}

func parse(mod, sum []byte) (*Pins, error) {
	f, err := modfile.Parse("go.mod", mod, nil)
	if err != nil {
		return nil, err
	}
	return &Pins{mod: f, sum: string(sum)}, nil
}

// Module is the version that go.mod selects for an import path, and the hash of its files.
func (p *Pins) Module(path string) (v module.Version, hash string, err error) {
	if v, err = p.version(path); err != nil {
		return v, "", err
	}
	for line := range strings.Lines(p.sum) {
		if f := strings.Fields(line); len(f) == 3 && f[0] == v.Path && f[1] == v.Version {
			return v, f[2], nil
		}
	}
	return v, "", fmt.Errorf("go.sum has no hash of %s: run `make tidy`", v)
}

func (p *Pins) version(path string) (module.Version, error) {
	for _, r := range p.mod.Replace {
		if r.Old.Path == path {
			return r.New, nil
		}
	}
	for _, r := range p.mod.Require {
		if r.Mod.Path == path {
			return r.Mod, nil
		}
	}
	return module.Version{}, fmt.Errorf("go.mod does not require %s", path)
}
