package alloc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/ethereum-optimism/optimism/op-chain-ops/foundry"
	opgenesis "github.com/ethereum-optimism/optimism/op-chain-ops/genesis"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/dev/legacybridge"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/syncrouter"
)

// CodeNamespace is what the addresses of all predeploys' implementations begin with.
var CodeNamespace = legacybridge.Implementation[:18]

// Extras are the contracts that are in every L2 genesis beside upstream's.
type Extras struct {
	tokenBridge []byte // runtime code
	token       testToken
	tokenV2     testToken
	Router      *syncrouter.InitCode
}

// ReadExtras takes them from a directory of forge artifacts.
func ReadExtras(artifacts string) (*Extras, error) {
	bridge, err := ReadArtifact(artifacts, "SuperchainTokenBridge")
	if err != nil {
		return nil, err
	}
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
		Router:      router,
		tokenBridge: bridge.DeployedBytecode.Object,
		token:       token,
		tokenV2:     tokenV2,
	}, nil
}

// Tokens returns the addresses of the test tokens for SuperchainTokenBridge and for TokenBridge.
func (e *Extras) Tokens() (legacy, v2 common.Address) { return e.token.addr, e.tokenV2.addr }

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

// Install puts SuperchainTokenBridge behind the proxy that every predeploy address has, as upstream's L2Genesis does with
// its predeploys: code and EIP-1967 admin at the code namespace address, implementation slot in the proxy, whose admin
// stays. The test tokens are put to their addresses without a proxy. They have no state: anyone can mint.
func (e *Extras) Install(alloc types.GenesisAlloc) error {
	proxy, ok := alloc[legacybridge.Address]
	admin := common.BytesToHash(predeploys.ProxyAdminAddr[:])
	if !ok || len(proxy.Code) == 0 || proxy.Storage[opgenesis.AdminSlot] != admin {
		return fmt.Errorf("%s is not a predeploy proxy in upstream's genesis", legacybridge.Address)
	}
	if proxy.Storage[opgenesis.ImplementationSlot] != (common.Hash{}) {
		return errors.New("upstream's genesis has a SuperchainTokenBridge of its own: do not install another")
	}
	for _, addr := range []common.Address{legacybridge.Implementation, e.token.addr, e.tokenV2.addr} {
		if _, ok := alloc[addr]; ok {
			return fmt.Errorf("%s is in use in upstream's genesis", addr)
		}
	}
	proxy.Storage[opgenesis.ImplementationSlot] = common.BytesToHash(legacybridge.Implementation[:])
	alloc[legacybridge.Implementation] = types.Account{
		Code:    e.tokenBridge,
		Balance: common.Big0,
		Storage: map[common.Hash]common.Hash{opgenesis.AdminSlot: admin},
	}
	for _, token := range []testToken{e.token, e.tokenV2} {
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
