// Command carry packs the built contracts for a program that is to carry them, and prints the flags with which to build it:
//
//	go build $(go run ./op-e2e/genesis/carry build/contracts build/carried) ./op-e2e/cmd/devnet
//
// The flags give bin/devnet all contracts, and bin/op-shared-sequencer those that its commands deploy.
// Where no contracts are built it prints nothing. The program then looks for them in the repository.
package main

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// deployed are the contracts that commands deploy.
var deployed = []string{"SyncRouterV2", "SyncIntents", "TokenBridge", "WrapperFactory", "CertificateVerifier", "CertificateVerifierV2", "OperatorRegistryV2", "FeeDistributorV2", "StatementChecks", "FeeShares", "FeeShareV3"}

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

// embedding is the file that the overlay adds to a main package.
const embedding = `package main

import (
	_ "embed"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/carried"
)

//go:embed contracts.zip
var carriedContracts []byte

func init() { carried.Contracts = carriedContracts }
`

func carry(contracts, out string) (flags string, err error) {
	if _, err := os.Stat(contracts); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if out, err = filepath.Abs(out); err != nil {
		return "", err
	}
	root, err := os.Getwd()
	if err != nil {
		return "", err
	}
	var few, all []string
	for _, name := range deployed {
		few = append(few, "forge-artifacts/"+name+".sol/"+name+".json")
	}
	built := os.DirFS(contracts)
	err = fs.WalkDir(built, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all = append(all, name)
		}
		return err
	})
	if err := errors.Join(err, os.MkdirAll(out, 0o755)); err != nil {
		return "", err
	}
	// What programs embed is never in the source tree.
	source, overlay := filepath.Join(out, "carried.go.txt"), filepath.Join(out, "overlay.json")
	files := map[string]string{}
	for program, names := range map[string][]string{"op-e2e/cmd/devnet": all, "op-shared-sequencer/cmd": few} {
		archive := filepath.Join(out, filepath.Base(program)+".zip")
		if err := pack(built, names, archive); err != nil {
			return "", fmt.Errorf("pack %s: %w: run `make contracts`", contracts, err)
		}
		files[filepath.Join(root, program, "contracts.zip")] = archive
		files[filepath.Join(root, program, "carried.go")] = source
	}
	data, err := json.Marshal(map[string]any{"Replace": files})
	if err != nil {
		return "", err
	}
	return "-overlay=" + overlay, errors.Join(os.WriteFile(source, []byte(embedding), 0o644), os.WriteFile(overlay, data, 0o644))
}

// pack writes files without their times and modes, so that equal contents give equal bytes.
func pack(files fs.FS, names []string, archive string) error {
	var packed bytes.Buffer
	w := zip.NewWriter(&packed)
	for _, name := range names {
		data, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		to, err := w.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate})
		if err != nil {
			return err
		}
		if _, err := to.Write(data); err != nil {
			return err
		}
	}
	if err := w.Close(); err != nil {
		return err
	}
	return os.WriteFile(archive, packed.Bytes(), 0o644)
}
