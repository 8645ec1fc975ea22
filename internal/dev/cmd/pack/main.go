// Command pack makes the genesis that sharedseq-dev carries, and prints the flag with which to build that program:
//
//	go build $(go run ./internal/dev/cmd/pack build/contracts/forge-artifacts build/dev) ./internal/dev/cmd/sharedseq-dev
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/alloc"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "pack: expected the directory of the forge artifacts, and one for the result")
		os.Exit(2)
	}
	overlay, err := pack(os.Args[1], os.Args[2])
	if err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
	fmt.Println("-overlay=" + overlay)
}

// pack writes an overlay, so that what is built never enters the source tree. Its paths are relative to the repository's root.
func pack(artifacts, out string) (overlay string, _ error) {
	made, err := alloc.Make(artifacts)
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(made)
	if err != nil {
		return "", err
	}
	source, overlay := filepath.Join(out, "genesis.go.txt"), filepath.Join(out, "overlay.json")
	replaced, err := json.Marshal(map[string]any{"Replace": map[string]string{"internal/dev/cmd/sharedseq-dev/genesis.go": source}})
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return "", err
	}
	code := fmt.Appendf(nil, "package main\n\nfunc init() { carriedGenesis = %q }\n", text)
	return overlay, errors.Join(os.WriteFile(source, code, 0o644), os.WriteFile(overlay, replaced, 0o644))
}
