// Package initcode finds the init code of the contracts that commands deploy. The deterministic deployment proxy creates
// them with salt zero, so init code and arguments alone decide a contract's address, and a Safe can deploy it.
package initcode

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/carried"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

const (
	builtDir         = "build/contracts/forge-artifacts"
	maxArtifactBytes = 64 << 20
)

// ErrNotCarried says that neither this program nor a checkout has a contract.
var ErrNotCarried = errors.New("this program does not carry the contract")

// Code creates a contract.
type Code []byte

// Artifact returns a contract's file in a directory of forge artifacts.
func Artifact(contract string) string { return filepath.Join(contract+".sol", contract+".json") }

// Read takes the init code from a file that forge or `make contracts` wrote.
func Read(path string) (Code, error) {
	data, err := input.File(path, maxArtifactBytes)
	if err != nil {
		return nil, err
	}
	return parse(path, data)
}

// Find takes a contract from this program, or else from the checkout around the working directory. Error: ErrNotCarried.
func Find(contract string) (Code, error) {
	if archive, err := zip.NewReader(bytes.NewReader(carried.Contracts), int64(len(carried.Contracts))); err == nil {
		if data, err := fs.ReadFile(archive, "forge-artifacts/"+filepath.ToSlash(Artifact(contract))); err == nil {
			return parse("the "+contract+" that this program carries", data)
		}
	}
	dir, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	built := filepath.Join(builtDir, Artifact(contract))
	for ; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, built)); err == nil {
			return Read(filepath.Join(dir, built))
		}
		if dir == filepath.Dir(dir) {
			return nil, fmt.Errorf("%w: expected %s, which `make contracts` writes in a checkout", ErrNotCarried, built)
		}
	}
}

func parse(source string, data []byte) (Code, error) {
	var artifact struct {
		Bytecode struct{ Object hexutil.Bytes }
	}
	if json.Unmarshal(data, &artifact) != nil || len(artifact.Bytecode.Object) == 0 {
		return nil, fmt.Errorf("%s: no init code in bytecode.object: expected a forge artifact, as in %s", source, builtDir)
	}
	return Code(artifact.Bytecode.Object), nil
}

// With returns the code with the encoded arguments of its constructor.
func (c Code) With(args []byte) Code { return slices.Concat(c, args) }

// Address returns where the proxy creates the contract.
func (c Code) Address() common.Address {
	return crypto.CreateAddress2(predeploys.DeterministicDeploymentProxyAddr, common.Hash{}, crypto.Keccak256(c))
}

// Calldata returns what the proxy takes: the salt, then the init code.
func (c Code) Calldata() []byte { return slices.Concat(make([]byte, common.HashLength), c) }
