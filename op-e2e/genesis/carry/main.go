// Command carry packs the built contracts for a program that is to carry them, and prints the flags with which to build it:
//
//	go build $(go run ./op-e2e/genesis/carry build/contracts build/carried) ./op-e2e/cmd/devnet
//
// The flags give bin/devnet all contracts, and bin/op-shared-sequencer those that its commands deploy.
// Where no contracts are built it prints nothing. The program then looks for them in the repository.
package main

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// deployed are the contracts that package initcode carries.
var deployed = []string{"SyncRouter", "SyncRouterV2", "SyncIntents", "TokenBridge", "CertificateVerifier", "OperatorRegistry", "CertificateVerifierV2", "OperatorRegistryV2", "FeeDistributorV2", "StatementChecks"}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "carry: expected the directory of the built contracts, and one for the result")
		os.Exit(2)
	}
	flags, err := carry(os.Args[1], os.Args[2])
	if err != nil {
		fmt.Fprintln(os.Stderr, "carry:", err)
		os.Exit(1)
	}
	fmt.Println(flags)
}

func carry(contracts, out string) (flags string, err error) {
	if _, err := os.Stat(contracts); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if out, err = filepath.Abs(out); err != nil {
		return "", err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return "", err
	}
	archive, overlay := filepath.Join(out, "contracts.zip"), filepath.Join(out, "overlay.json")
	if err := pack(contracts, archive); err != nil {
		return "", fmt.Errorf("pack %s: %w", contracts, err)
	}
	root, err := os.Getwd()
	if err != nil {
		return "", err
	}
	// The files that packages embed are never in the source tree.
	files := map[string]string{filepath.Join(root, "op-e2e", "genesis", "contracts.zip"): archive}
	for _, name := range deployed {
		artifact, err := filepath.Abs(filepath.Join(contracts, "forge-artifacts", name+".sol", name+".json"))
		if err != nil {
			return "", err
		}
		if _, err := os.Stat(artifact); err != nil {
			return "", fmt.Errorf("%w: run `make contracts`", err)
		}
		files[filepath.Join(root, "internal", "initcode", name+".json")] = artifact
	}
	data, err := json.Marshal(map[string]any{"Replace": files})
	if err != nil {
		return "", err
	}
	return tagsFlag(os.Getenv("GOFLAGS")) + " -overlay=" + overlay, os.WriteFile(overlay, data, 0o644)
}

// tagsFlag repeats the tags of GOFLAGS, because one on the command line replaces them.
func tagsFlag(goflags string) string {
	tags := "-tags=carried"
	for flag := range strings.FieldsSeq(goflags) {
		if strings.HasPrefix(flag, "-tags=") {
			tags = flag + ",carried"
		}
	}
	return tags
}

// pack writes a directory's files without their times and modes, so that equal contents give equal bytes.
func pack(dir, file string) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer f.Close()
	w, files := zip.NewWriter(f), os.DirFS(dir)
	err = fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		to, err := w.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate})
		if err != nil {
			return err
		}
		_, err = to.Write(data)
		return err
	})
	return errors.Join(err, w.Close(), f.Close())
}
