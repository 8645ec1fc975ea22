package commands

import (
	"crypto/ecdsa"
	"encoding/json"
	"math/big"
	"net/http/httptest"
	"regexp"
	"slices"
	"sync"
	"testing"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	evm "github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/stamp"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/transact"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/firstregistry"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/testchain"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

// l1Account has ether on L1.
type l1Account struct {
	key     *ecdsa.PrivateKey
	address common.Address
	file    string
}

func newL1Account(t *testing.T) l1Account {
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	return l1Account{key, crypto.PubkeyToAddress(key.PublicKey), write(t, hexutil.Encode(crypto.FromECDSA(key)))}
}

var (
	safeAddress      = common.Address{0x5a, 0xfe}
	configAddress    = common.Address{0xc0} // the SystemConfig of chain 901, which the Safe owns
	successorAddress = common.Address{0xc1} // another, which the holder owns
)

// safeCode stands for a Safe: it makes the call <to, value, data> of its calldata, and fails if that does.
var safeCode = evm.New().
	Op(vm.CALLDATASIZE).Push(5).Op(vm.JUMPI, vm.STOP, vm.JUMPDEST).
	Op(vm.CALLDATASIZE, vm.PUSH0, vm.PUSH0, vm.CALLDATACOPY, vm.PUSH0, vm.PUSH0).
	Push(64).Op(vm.CALLDATASIZE, vm.SUB).Push(64).Push(32).Op(vm.MLOAD, vm.PUSH0, vm.MLOAD, vm.GAS, vm.CALL).
	Push(29).Op(vm.JUMPI, vm.INVALID, vm.JUMPDEST).Bytes()

// configCode answers each call with the storage slot of its selector.
var configCode = evm.New().Op(vm.PUSH0, vm.CALLDATALOAD, vm.SLOAD, vm.PUSH0, vm.MSTORE).Return(0, 32).Bytes()

func selectorSlot(function string) (slot common.Hash) {
	copy(slot[:], crypto.Keccak256([]byte(function))[:4])
	return slot
}

func systemConfig(owner common.Address) types.Account {
	return types.Account{Balance: new(big.Int), Code: configCode, Storage: map[common.Hash]common.Hash{
		selectorSlot("owner()"): common.BytesToHash(owner[:]), selectorSlot("l2ChainId()"): common.BigToHash(big.NewInt(901)),
	}}
}

// registryWorld is an L1 with a deployed registry, and a set that certifies what the test says.
type registryWorld struct {
	t             *testing.T
	l1            *testchain.Chain
	rpcURL        string
	owner, holder l1Account
	set           *certifyingSet
	registry      string
}

func newRegistryWorld(t *testing.T) *registryWorld {
	w := &registryWorld{t: t, owner: newL1Account(t), holder: newL1Account(t), set: &certifyingSet{keys: map[common.Address]*ecdsa.PrivateKey{}}}
	rich := wei(t, "100")
	w.l1 = testchain.New(t, types.GenesisAlloc{
		w.owner.address: {Balance: rich}, w.holder.address: {Balance: rich}, safeAddress: {Balance: rich, Code: safeCode},
		predeploys.DeterministicDeploymentProxyAddr: {Balance: new(big.Int), Code: create2},
		configAddress: systemConfig(safeAddress), successorAddress: systemConfig(w.holder.address), tokenConfigAddress: tokenConfig(w.holder.address),
	})

	server := gethrpc.NewServer()
	require.NoError(t, server.RegisterName("sharedseq", w.set))
	endpoint := httptest.NewServer(server)
	t.Cleanup(endpoint.Close)
	w.rpcURL = endpoint.URL
	w.set.handOver(newL1Account(t).key)
	return w
}

func wei(t *testing.T, amount string) *big.Int {
	n, err := input.ParseEther(amount)
	require.NoError(t, err)
	return n
}

func (w *registryWorld) run(command string, args ...string) result {
	w.t.Helper()
	if slices.Contains([]string{"join", "update", "consent"}, command) && w.registry != "" {
		args = append([]string{"--registry", w.registry}, args...)
	}
	return w.runOnHearsay(command, args...)
}

// runOnHearsay leaves it to the RPC to name the registry.
func (w *registryWorld) runOnHearsay(command string, args ...string) result {
	w.t.Helper()
	return run(w.t, slices.Concat([]string{"registry", command, "--l1", w.l1.URL, "--rpc", w.rpcURL}, args)...)
}

// as runs a command with an account's key.
func (w *registryWorld) as(a l1Account, command string, args ...string) result {
	w.t.Helper()
	return w.run(command, append([]string{"--key-file", a.file}, args...)...)
}

// asSafe has a command write its calls, checks that it has sent nothing, and lets the Safe execute them.
func (w *registryWorld) asSafe(command string, args ...string) string {
	w.t.Helper()
	before := w.head().Number
	r := w.run(command, append([]string{"--safe", safeAddress.Hex()}, args...)...)
	var file struct {
		ChainID      string
		Transactions []struct {
			To    common.Address
			Value string
			Data  hexutil.Bytes
		}
	}
	require.NoError(w.t, json.Unmarshal([]byte(r.ok(w.t)), &file))
	require.Equal(w.t, before, w.head().Number)
	require.Equal(w.t, "1337", file.ChainID)
	for _, tx := range file.Transactions {
		w.send(safeAddress, "0", slices.Concat(common.LeftPadBytes(tx.To[:], 32), common.BigToHash(wei(w.t, tx.Value+"wei")).Bytes(), tx.Data))
	}
	return r.err
}

func (w *registryWorld) send(to common.Address, amount string, data []byte) {
	w.t.Helper()
	_, err := transact.Send(w.t.Context(), w.l1.Client, params.AllDevChainProtocolChanges.ChainID, keys.Local(w.owner.key), transact.Call{To: to, Value: wei(w.t, amount), Data: data})
	require.NoError(w.t, err)
}

func (w *registryWorld) head() *types.Header {
	head, err := w.l1.Client.HeaderByNumber(w.t.Context(), nil)
	require.NoError(w.t, err)
	return head
}

func (w *registryWorld) balance(a common.Address) string {
	balance, err := w.l1.Client.BalanceAt(w.t.Context(), a, nil)
	require.NoError(w.t, err)
	return input.FormatEther(balance)
}

// adopt does what the output of deploy says.
func (w *registryWorld) adopt(output string) {
	w.follow(regexp.MustCompile(`params registry=(0x\w+)`).FindStringSubmatch(output)[1], true)
}

// adoptFirst deploys a registry of version 1, as earlier releases did, with the default terms but for these.
func (w *registryWorld) adoptFirst(bondPerPower string, maxPower uint32) {
	terms := stake.Terms{BondPerPower: (*hexutil.Big)(wei(w.t, bondPerPower)), MaxPower: maxPower, UnbondingDelay: 14 * 86400, ExitTimeout: 60 * 86400, PayPeriod: 86400}
	address, err := firstregistry.Deploy(w.t.Context(), w.l1.Client, w.owner.key, &w.set.Registry().Certified.Certificate, terms)
	require.NoError(w.t, err)
	w.follow(address.Hex(), false)
}

func (w *registryWorld) follow(registry string, second bool) {
	w.registry = registry
	w.set.change(func() { w.set.standing.Registry, w.set.timed = common.HexToAddress(registry), second })
}

// work lets the set certify, at L1's time, that it has taken so many entries, and that its members have more points.
func (w *registryWorld) work(entries hexutil.Uint64) {
	now := w.head().Time
	w.set.change(func() {
		s := w.set
		s.slot = hexutil.Uint64(now)
		s.standing.Entries = entries
		s.standing.Work = nil
		for _, m := range s.signers.Members {
			s.standing.Work = append(s.standing.Work, client.Work{Address: m.Address, Points: s.slot})
		}
	})
}

type shownRegistry struct {
	Owner       common.Address
	Open        bool
	Distributor common.Address
	Unverified  string
	Chains      map[uint64]bool
	Funds       client.Funds
}

func (w *registryWorld) show() (s shownRegistry) {
	w.t.Helper()
	require.NoError(w.t, json.Unmarshal([]byte(w.run("show", "--json").ok(w.t)), &s))
	return s
}

// joiner is an operator with a data directory.
type joiner struct {
	publicKeys
	dir, hex string
	key      *ecdsa.PrivateKey
}

func newJoiner(t *testing.T) (j joiner) {
	j.dir = t.TempDir()
	run(t, "keys", "make", "--plain", "--data-dir", j.dir).ok(t)
	require.NoError(t, json.Unmarshal([]byte(run(t, "keys", "show", "--json", "--data-dir", j.dir).ok(t)), &j.publicKeys))
	var err error
	j.key, err = crypto.LoadECDSA(j.KeyFile)
	require.NoError(t, err)
	j.hex = j.Address.Hex()
	return j
}

func (j joiner) flags(more ...string) []string {
	return append([]string{"--data-dir", j.dir, "--name", "erin", "--endpoint", "erin.example:26656"}, more...)
}

// certifyingSet is the RPC of a set.
type certifyingSet struct {
	mu        sync.Mutex
	keys      map[common.Address]*ecdsa.PrivateKey
	signers   client.Signers
	handOvers []client.Certificate
	slot      hexutil.Uint64
	standing  client.Standing
	timed     bool
	evidence  client.Evidence
}

var certifyingSetID = common.Hash{0x5e}

func (s *certifyingSet) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// handOver makes these the signers.
func (s *certifyingSet) handOver(keys ...*ecdsa.PrivateKey) { s.handOverWith(1, keys...) }

func (s *certifyingSet) handOverWith(power hexutil.Uint64, keys ...*ecdsa.PrivateKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var next client.Signers
	for _, key := range keys {
		address := crypto.PubkeyToAddress(key.PublicKey)
		s.keys[address] = key
		next.Members = append(next.Members, client.Signer{Address: address, Power: power})
	}
	slices.SortFunc(next.Members, func(a, b client.Signer) int { return a.Address.Cmp(b.Address) })
	if s.signers.Members != nil {
		next.Epoch = s.signers.Epoch + 1
		next.Previous = s.signers.Hash()
		s.handOvers = append(s.handOvers, s.certify(next.Hash()))
	}
	s.signers = next
}

func (s *certifyingSet) certify(next common.Hash) client.Certificate {
	c := client.Certificate{Signers: s.signers, Statement: client.Statement{
		Set: certifyingSetID, Height: s.signers.Epoch + 1, Slot: s.slot, Signers: s.signers.Hash(), Next: next, Extension: s.standing.Hash(),
	}}
	if s.timed {
		c.Statement.Extension = stamp.Make(uint64(s.slot), c.Statement.Extension)
	}
	for _, m := range s.signers.Members {
		c.Signatures = append(c.Signatures, signDigest(c.Statement.Digest(), s.keys[m.Address]))
	}
	return c
}

func signDigest(digest common.Hash, key *ecdsa.PrivateKey) []byte {
	signature, _ := crypto.Sign(digest[:], key)
	signature[crypto.RecoveryIDOffset] += 27
	return signature
}

// Certificate gives one hand-over at a time, so that callers have to ask again.
func (s *certifyingSet) Certificate(args client.CertificateArgs) *client.Certified {
	s.mu.Lock()
	defer s.mu.Unlock()
	answer := &client.Certified{Certificate: s.certify(s.signers.Hash())}
	if args.Since != nil && *args.Since < s.signers.Epoch {
		answer.HandOvers = s.handOvers[*args.Since:][:1]
	}
	return answer
}

func (s *certifyingSet) Registry() *client.Registry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &client.Registry{Address: s.standing.Registry, Certified: &client.CertifiedStanding{Certificate: s.certify(s.signers.Hash()), Standing: s.standing}}
}

func (s *certifyingSet) Operators() *client.Operators {
	s.mu.Lock()
	defer s.mu.Unlock()
	set := &client.Operators{Set: certifyingSetID}
	for _, m := range s.signers.Members {
		set.Operators = append(set.Operators, client.OperatorInfo{Name: "member", Address: m.Address})
	}
	return set
}

func (s *certifyingSet) Evidence() client.Evidence {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.evidence
}
