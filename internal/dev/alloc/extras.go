package alloc

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path/filepath"

	"github.com/ethereum-optimism/optimism/op-chain-ops/foundry"
	opgenesis "github.com/ethereum-optimism/optimism/op-chain-ops/genesis"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/syncrouter"
)

// CodeNamespace is what the addresses of all predeploys' implementations begin with.
var CodeNamespace = common.FromHex("0xc0d3c0d3c0d3c0d3c0d3c0d3c0d3c0d3c0d3")

// Extras are the contracts that are in every L2 genesis beside upstream's.
type Extras struct {
	token   testToken
	tokenV2 testToken
	Router  *syncrouter.InitCode
}

// ReadExtras takes them from a directory of forge artifacts.
func ReadExtras(artifacts string) (*Extras, error) {
	token, err := readToken(artifacts, "InteropTestToken")
	if err != nil {
		return nil, err
	}
	tokenV2, err := readToken(artifacts, "InteropTestTokenV2")
	if err != nil {
		return nil, err
	}
	router, err := syncrouter.Read(artifacts)
	if err != nil {
		return nil, fmt.Errorf("genesis: the router of synchronous calls is not usable, run `make contracts`: %w", err)
	}
	return &Extras{
		Router:  router,
		token:   token,
		tokenV2: tokenV2,
	}, nil
}

// Tokens returns the addresses of the test tokens: one that stays on its chain, and one that TokenBridge moves.
func (e *Extras) Tokens() (local, bridged common.Address) { return e.token.addr, e.tokenV2.addr }

type testToken struct {
	code []byte // runtime code
	addr common.Address
}

func readToken(artifacts, contract string) (testToken, error) {
	token, err := ReadArtifact(artifacts, contract)
	if err != nil {
		return testToken{}, err
	}
	return testToken{
		code: token.DeployedBytecode.Object,
		// Where the deterministic deployment proxy would create it with salt 0: a chain that joins later can deploy it there.
		addr: crypto.CreateAddress2(predeploys.DeterministicDeploymentProxyAddr, common.Hash{}, crypto.Keccak256(token.Bytecode.Object)),
	}, nil
}

// ReadArtifact reads that of a contract with runtime code.
func ReadArtifact(dir, contract string) (*foundry.Artifact, error) {
	a, err := foundry.OpenArtifactsDir(dir).ReadArtifact(contract+".sol", contract)
	if err != nil {
		return nil, fmt.Errorf("genesis: contract artifacts in %s are not usable, run `make contracts`: %w", filepath.Clean(dir), err)
	}
	if len(a.DeployedBytecode.Object) == 0 {
		return nil, fmt.Errorf("genesis: artifact of %s has no runtime code, run `make contracts`", contract)
	}
	return a, nil
}

// Install puts the test tokens at their addresses. They have no state: anyone can mint.
func (e *Extras) Install(alloc types.GenesisAlloc) error {
	for _, token := range []testToken{e.token, e.tokenV2} {
		if _, ok := alloc[token.addr]; ok {
			return fmt.Errorf("%s is in use in upstream's genesis", token.addr)
		}
		alloc[token.addr] = types.Account{Code: token.code, Balance: common.Big0, Nonce: 1}
	}
	return nil
}

// SpareProxy says whether an account is a predeploy's proxy without an implementation. The first 128 are not spare:
// upgrades put their contracts there.
func SpareProxy(addr common.Address, account types.Account) bool {
	namespace, index := addr[:18], binary.BigEndian.Uint16(addr[18:])
	return bytes.Equal(namespace, predeploys.ProxyAdminAddr[:18]) && index >= 128 && account.Storage[opgenesis.ImplementationSlot] == common.Hash{}
}
