//go:build !demo

package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/alloc"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/command"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/dump"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

var devCommand = command.New(devGenesis, os.Stderr)

// devGenesis takes seconds the first time, and is then kept beside the devnet's deployments.
func devGenesis() (*dump.Genesis, error) {
	artifacts, err := genesis.FindArtifacts(".")
	if err != nil {
		return nil, err
	}
	manifest, err := os.ReadFile(filepath.Join(artifacts, "..", "manifest.json"))
	if err != nil {
		return nil, fmt.Errorf("%w: run `make contracts`", err)
	}
	key := sha256.Sum256(append(manifest, version.String()...))
	file := filepath.Join(artifacts, "..", "..", "genesis", fmt.Sprintf("dev-%x.json", key[:16]))
	kept := new(dump.Genesis)
	if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, kept) == nil {
		return kept, nil
	}
	made, err := alloc.Make(artifacts)
	if err != nil {
		return nil, err
	}
	if text, err := json.Marshal(made); err == nil && os.MkdirAll(filepath.Dir(file), 0o755) == nil {
		_ = os.WriteFile(file, text, 0o644) // otherwise the next start makes it again, as it does after half a file
	}
	return made, nil
}
