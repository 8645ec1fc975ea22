package stake_test

import (
	"crypto/ecdsa"
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/state"
	"github.com/ethereum/go-ethereum/core/tracing"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/runtime"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"
	"github.com/lmittmann/w3"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

// The terms of a staked set's registry, and its first epoch.
const (
	stakedBond    = 1_000_000
	stakedDelay   = 100
	stakedTimeout = 10_000
	stakedPeriod  = 10
	stakedEpoch   = 3
)

// stakedSet is a set with an open registry, in an EVM in memory. It spells out the contracts' functions itself, so that it
// shares no mistake with the package.
type stakedSet struct {
	t       *testing.T
	cfg     *runtime.Config
	id      common.Hash
	keys    []*ecdsa.PrivateKey // of the signers
	signers client.Signers

	registry, distributor common.Address
}

func newStakedSet(t *testing.T, operators int) *stakedSet {
	db, err := state.New(types.EmptyRootHash, state.NewDatabaseForTesting())
	require.NoError(t, err)
	s := &stakedSet{t: t, id: common.Hash{0x5e}, signers: client.Signers{Epoch: stakedEpoch, Previous: common.Hash{1}}}
	s.cfg = &runtime.Config{GasLimit: params.MaxTxGas, Origin: common.Address{0xaa}, State: db, Time: 1_800_000_000}
	for i := range operators {
		s.keys = append(s.keys, s.key(i))
	}
	slices.SortFunc(s.keys, func(a, b *ecdsa.PrivateKey) int { return s.address(a).Cmp(s.address(b)) })
	for _, key := range s.keys {
		s.signers.Members = append(s.signers.Members, client.Signer{Address: s.address(key), Power: 1})
	}
	verifier := s.deploy("CertificateVerifier", s.signers.Trust(s.id).VerifierArgs())
	args := s.encode("f(address,address,uint128,uint32,uint32,uint32,uint32)", s.cfg.Origin, verifier,
		big.NewInt(stakedBond), uint32(10), uint32(stakedDelay), uint32(stakedTimeout), uint32(stakedPeriod))
	s.registry = s.deploy("OperatorRegistry", args[4:])
	s.distributor = common.BytesToAddress(s.read(s.registry, "DISTRIBUTOR()"))
	s.send(s.registry, 0, s.encode("open()"))
	return s
}

func (s *stakedSet) key(i int) *ecdsa.PrivateKey {
	return crypto.ToECDSAUnsafe(crypto.Keccak256(fmt.Append(nil, i)))
}

func (s *stakedSet) address(key *ecdsa.PrivateKey) common.Address {
	return crypto.PubkeyToAddress(key.PublicKey)
}

func (s *stakedSet) deploy(name string, args []byte) common.Address {
	data, err := os.ReadFile(fmt.Sprintf("../../../build/contracts/forge-artifacts/%s.sol/%[1]s.json", name))
	require.NoError(s.t, err, "run `make contracts`")
	var artifact struct {
		Bytecode struct{ Object hexutil.Bytes }
	}
	require.NoError(s.t, json.Unmarshal(data, &artifact))
	_, address, _, err := runtime.Create(append(artifact.Bytecode.Object, args...), s.cfg)
	require.NoError(s.t, err, name)
	return address
}

func (s *stakedSet) encode(signature string, args ...any) []byte {
	data, err := w3.MustNewFunc(signature, "").EncodeArgs(args...)
	require.NoError(s.t, err)
	return data
}

// call runs a transaction, and returns all the gas that it pays for.
func (s *stakedSet) call(to common.Address, value uint64, data []byte) (out []byte, gas uint64, err error) {
	s.cfg.State.AddBalance(s.cfg.Origin, uint256.NewInt(value), tracing.BalanceChangeUnspecified)
	s.cfg.State.Finalise(true) // storage is priced against the state before the transaction
	s.cfg.Value = new(big.Int).SetUint64(value)
	out, left, err := runtime.Call(to, data, s.cfg)
	gas = params.TxGas + s.cfg.GasLimit - left + 4*uint64(len(data))
	for _, b := range data {
		gas += 12 * uint64(min(b, 1))
	}
	return out, gas - min(s.cfg.State.GetRefund(), gas/params.RefundQuotientEIP3529), err
}

func (s *stakedSet) send(to common.Address, value uint64, data []byte) uint64 {
	s.t.Helper()
	out, gas, err := s.call(to, value, data)
	require.NoError(s.t, err, "%x", out)
	return gas
}

func (s *stakedSet) refuses(to common.Address, data []byte, reason string) {
	s.t.Helper()
	out, _, err := s.call(to, 0, data)
	require.ErrorIs(s.t, err, vm.ErrExecutionReverted)
	require.Equal(s.t, s.encode(reason), out, reason)
}

func (s *stakedSet) read(from common.Address, signature string, args ...any) []byte {
	out, _, err := s.call(from, 0, s.encode(signature, args...))
	require.NoError(s.t, err, signature)
	return out
}

func (s *stakedSet) sign(key *ecdsa.PrivateKey, digest []byte) []byte {
	signature, err := crypto.Sign(digest, key)
	require.NoError(s.t, err)
	signature[64] += 27
	return signature
}

// join bonds for an operator from its own account, which makes the later calls too.
func (s *stakedSet) join(key *ecdsa.PrivateKey) uint64 {
	s.cfg.Origin = s.address(key)
	consent := s.sign(key, s.read(s.registry, "consentDigest(address)", s.cfg.Origin))
	return s.send(s.registry, stakedBond, s.encode("join(address,bytes32,string,string,bytes)",
		s.cfg.Origin, crypto.Keccak256Hash(consent), "operator", strings.Repeat("a", 40)+"@node.example.org:26656", consent))
}

// joinAndLeave adds two entries, of an operator that the set never seats.
func (s *stakedSet) joinAndLeave() common.Address {
	s.join(s.key(-1))
	s.send(s.registry, 0, s.encode("leave(address)", s.cfg.Origin))
	return s.cfg.Origin
}

// certify lets a period pass, and returns the standing with the signatures of the smallest quorum.
func (s *stakedSet) certify(standing client.Standing) *client.CertifiedStanding {
	s.cfg.Time += stakedPeriod
	c := client.Certificate{Signers: s.signers, Statement: client.Statement{
		Set: s.id, Height: 9, Subblock: common.Hash{2}, Slot: hexutil.Uint64(s.cfg.Time), Index: 1,
		Signers: s.signers.Hash(), Next: s.signers.Hash(), Extension: standing.Hash(), Blocks: []client.AgreedBlock{{ChainID: 10}},
	}}
	for _, key := range s.keys[:s.signers.Quorum()] {
		c.Signatures = append(c.Signatures, s.sign(key, c.Statement.Digest().Bytes()))
	}
	return &client.CertifiedStanding{Certificate: c, Standing: standing}
}

func TestStandingDrivesTheContracts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	number := func() hexutil.Uint64 { return hexutil.Uint64(random.Uint64() >> random.IntN(64)) }
	sizes := []int{0, 1, 128}
	for range 13 {
		sizes = append(sizes, random.IntN(129))
	}
	for _, rows := range sizes {
		t.Run(fmt.Sprint(rows, " rows"), func(t *testing.T) {
			s := newStakedSet(t, 1+random.IntN(7))
			leaver := s.joinAndLeave()
			standing := client.Standing{Registry: s.registry, Entries: number() | 2}
			total := new(big.Int)
			for range rows {
				w := client.Work{Address: common.BytesToAddress(crypto.Keccak256(fmt.Append(nil, random.Uint64()))), Since: number(), Points: number()}
				standing.Work = append(standing.Work, w)
				total.Add(total, new(big.Int).SetUint64(uint64(w.Points)))
			}
			slices.SortFunc(standing.Work, func(a, b client.Work) int { return a.Address.Cmp(b.Address) })
			pot := random.Uint64() | 1
			s.send(s.distributor, pot, nil)

			c := s.certify(standing)
			for _, forged := range forgedStandings(standing, random) {
				f := client.CertifiedStanding{Certificate: c.Certificate, Standing: forged}
				s.refuses(s.registry, f.ConfirmExitCall(leaver), "UnknownStanding()")
				s.refuses(s.distributor, f.DistributeCall(), "UnknownStanding()")
			}
			s.refuses(s.registry, s.certify(client.Standing{Registry: s.distributor, Entries: 2}).ConfirmExitCall(leaver), "UnknownStanding()")
			s.refuses(s.registry, s.certify(client.Standing{Registry: s.registry, Entries: 1}).ConfirmExitCall(leaver), "StillSeated()")

			s.send(s.registry, 0, c.ConfirmExitCall(leaver))
			s.cfg.Time += stakedDelay
			s.send(s.registry, 0, s.encode("withdraw(address,address)", leaver, leaver))
			require.Equal(t, uint64(stakedBond), s.cfg.State.GetBalance(leaver).Uint64())

			if total.Sign() == 0 {
				s.refuses(s.distributor, c.DistributeCall(), "NoWork()")
				return
			}
			s.send(s.distributor, 0, c.DistributeCall())
			for _, w := range standing.Work {
				want := new(big.Int).SetUint64(pot)
				want.Mul(want, new(big.Int).SetUint64(uint64(w.Points))).Div(want, total)
				require.Equal(t, common.BigToHash(want).Bytes(), s.read(s.distributor, "owed(address)", w.Address))
				if w.Points > 0 {
					counted := s.encode("f(uint64,uint64)", uint64(w.Since), uint64(w.Points))[4:]
					require.Equal(t, counted, s.read(s.distributor, "counted(address)", w.Address))
				}
			}
		})
	}
}

// forgedStandings returns standings that each differ from s in one place.
func forgedStandings(s client.Standing, random *rand.Rand) (forged []client.Standing) {
	edit := func(change func(*client.Standing)) {
		f := s
		f.Work = slices.Clone(s.Work)
		change(&f)
		forged = append(forged, f)
	}
	edit(func(f *client.Standing) { f.Entries ^= 1 << random.IntN(64) })
	edit(func(f *client.Standing) { f.Work = append(f.Work, client.Work{}) })
	if len(s.Work) > 0 {
		row := random.IntN(len(s.Work))
		edit(func(f *client.Standing) { f.Work = slices.Delete(f.Work, row, row+1) })
		edit(func(f *client.Standing) { f.Work[row].Address[random.IntN(common.AddressLength)]++ })
		edit(func(f *client.Standing) { f.Work[row].Since ^= 1 << random.IntN(64) })
		edit(func(f *client.Standing) { f.Work[row].Points ^= 1 << random.IntN(64) })
	}
	return forged
}

// TestStakeGas prints the figures in packages/contracts/README.md.
func TestStakeGas(t *testing.T) {
	for _, n := range []int{4, 10, 40} {
		s := newStakedSet(t, n)
		report := func(name string, gas, limit uint64) {
			t.Logf("%2d operators: %-17s %7d gas", n, name, gas)
			require.Less(t, gas, limit, name)
		}
		standing := client.Standing{Registry: s.registry, Entries: hexutil.Uint64(n + 2)}
		var gas uint64
		for _, key := range s.keys {
			gas = s.join(key)
			standing.Work = append(standing.Work, client.Work{Address: s.address(key), Since: 1, Points: 100_000})
		}
		report("join", gas, 400_000)
		leaver := s.joinAndLeave()
		report("confirmExit", s.send(s.registry, 0, s.certify(standing).ConfirmExitCall(leaver)), 100_000+10_000*uint64(n))

		for _, name := range []string{"distribute, first", "distribute, later"} {
			s.send(s.distributor, params.Ether, nil)
			report(name, s.send(s.distributor, 0, s.certify(standing).DistributeCall()), 150_000+70_000*uint64(n))
			for i, w := range standing.Work {
				standing.Work[i].Points *= 2
				s.send(s.distributor, 0, s.encode("claim(address)", w.Address))
			}
		}

		for _, payee := range []common.Address{{}, s.cfg.Origin} { // on L1 both exist, which makes paying them cheaper
			s.cfg.State.AddBalance(payee, uint256.NewInt(1), tracing.BalanceChangeUnspecified)
		}
		evidence := common.BytesToAddress(s.read(s.registry, "EVIDENCE()"))
		view := crypto.Keccak256Hash([]byte("view"))
		var subblocks, roots [2]common.Hash
		var led, stated [2][]byte
		for i := range subblocks {
			subblocks[i] = crypto.Keccak256Hash([]byte{byte(i)})
			led[i] = s.sign(s.keys[0], s.read(evidence, "digest(bytes32,uint256,bytes32,bytes32)", s.id, big.NewInt(9), view, subblocks[i]))
			statement := client.Statement{Set: s.id, Height: 9, Subblock: subblocks[i]}
			roots[i] = statement.Root()
			stated[i] = s.sign(s.keys[1], statement.Digest().Bytes())
		}
		report("slashSubblocks", s.send(s.registry, 0, s.encode("slashSubblocks(uint64,bytes32,bytes32[2],bytes[2])", uint64(9), view, subblocks, led)), 200_000)
		report("slashStatements", s.send(s.registry, 0, s.encode("slashStatements(uint64,bytes32[2],bytes32[2],bytes[2])", uint64(9), subblocks, roots, stated)), 200_000)
	}
}
