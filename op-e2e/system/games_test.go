package system

import (
	"context"
	"crypto/ecdsa"
	"debug/elf"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/ethereum/go-ethereum/ethclient/gethclient"
	"github.com/lmittmann/w3"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-chain-ops/devkeys"
	"github.com/ethereum-optimism/optimism/op-challenger/game/fault/contracts/gameargs"
	gametypes "github.com/ethereum-optimism/optimism/op-challenger/game/types"
	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum-optimism/optimism/op-node/withdrawals"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
)

const (
	permissioned   = uint32(gametypes.SuperPermissionedGameType)
	permissionless = uint32(gametypes.SuperCannonKonaGameType)
)

var gameBond = w3.I("0.08 ether")

func l1Role(role devkeys.Role) *ecdsa.PrivateKey { return roleKey(role, genesis.DefaultL1ChainID) }

func roleKey(role devkeys.Role, chain uint64) *ecdsa.PrivateKey {
	return must.Get(must.Get(devkeys.NewMnemonicDevKeys(devkeys.TestMnemonic)).Secret(role.Key(bigInt(chain))))
}

func encodeCall(signature string, args ...any) []byte {
	return must.Get(w3.MustNewFunc(signature, "").EncodeArgs(args...))
}

// words returns the result of a view on L1.
func (s *stack) words(to common.Address, signature string, args ...any) (words []common.Hash) {
	s.t.Helper()
	out, err := s.onL1.CallContract(s.ctx, ethereum.CallMsg{To: &to, Data: encodeCall(signature, args...)}, nil)
	require.NoError(s.t, err, "%s: %v", signature, context.Cause(s.ctx))
	for word := range slices.Chunk(out, common.HashLength) {
		words = append(words, common.Hash(word))
	}
	return words
}

func asAddress(word common.Hash) common.Address { return common.BytesToAddress(word[:]) }

func (s *stack) number(to common.Address, signature string) uint64 {
	s.t.Helper()
	return s.words(to, signature)[0].Big().Uint64()
}

func (s *stack) ofPortal(chain uint64, getter string) common.Address {
	return asAddress(s.words(s.genesis.Addresses[chain].OptimismPortalProxy, getter)[0])
}

// transact waits until a call would succeed, sends it, and waits until it has.
func (s *stack) transact(on *ethclient.Client, key *ecdsa.PrivateKey, to common.Address, value *big.Int, data []byte) *types.Receipt {
	s.t.Helper()
	from := crypto.PubkeyToAddress(key.PublicKey)
	tx := &types.DynamicFeeTx{To: &to, Value: value, Data: data, GasTipCap: w3.I("1 gwei"), GasFeeCap: w3.I("10 gwei")}
	s.until(fmt.Sprintf("the call %.4x of %s to be possible", data, to), func() (_ bool, err error) {
		tx.Gas, err = on.EstimateGas(s.ctx, ethereum.CallMsg{From: from, To: &to, Value: value, Data: data})
		return true, err
	})
	tx.Gas *= 2
	tx.Nonce = must.Get(on.PendingNonceAt(s.ctx, from))
	return s.mine(on, key, tx)
}

func (s *stack) mine(on *ethclient.Client, key *ecdsa.PrivateKey, tx types.TxData) *types.Receipt {
	s.t.Helper()
	signed := types.MustSignNewTx(key, types.LatestSignerForChainID(must.Get(on.ChainID(s.ctx))), tx)
	require.NoError(s.t, on.SendTransaction(s.ctx, signed))
	receipt, err := devnet.AwaitSuccess(s.ctx, on, signed)
	require.NoError(s.t, err)
	return receipt
}

func (s *stack) openGame(key *ecdsa.PrivateKey, chain uint64, kind uint32, root eth.Super) common.Address {
	s.t.Helper()
	factory, claim := s.ofPortal(chain, "disputeGameFactory()"), common.Hash(eth.SuperRoot(root))
	s.transact(s.onL1, key, factory, s.words(factory, "initBonds(uint32)", kind)[0].Big(), encodeCall("create(uint32,bytes32,bytes)", kind, claim, root.Marshal()))
	var game common.Address
	s.until("L1's head to have the game", func() (bool, error) { // geth gives a receipt a moment before its block is the head
		game = asAddress(s.words(factory, "games(uint32,bytes32,bytes)", kind, claim, root.Marshal())[0])
		return game != common.Address{}, nil
	})
	return game
}

// setAnchor replaces the placeholder in a chain's own factory by a true root, and returns its timestamp.
func (s *stack) setAnchor(chain uint64) uint64 { return s.setAnchorFrom(s.rollup[chain], chain) }

func (s *stack) setAnchorFrom(node string, chain uint64) uint64 {
	at := s.present()
	game := s.openGame(must.Get(s.keys.Proposer(chain)), chain, permissioned, s.safeRoot(node, at).Super)
	s.transact(s.onL1, devnet.MustUser(1).Key, s.ofPortal(chain, "anchorStateRegistry()"), nil, encodeCall("setAnchorState(address)", game))
	return at
}

// respect is the guardian's choice of a game type.
func (s *stack) respect(chain uint64, kind uint32) {
	s.transact(s.onL1, l1Role(devkeys.SuperchainConfigGuardianKey), s.ofPortal(chain, "anchorStateRegistry()"), nil, encodeCall("setRespectedGameType(uint32)", kind))
}

// disputes are the games of a stack, with who was right.
type disputes struct {
	*stack
	chain          uint64 // the lowest of their factory
	prestate       common.Hash
	liar           *ecdsa.PrivateKey
	honest, untrue []common.Address
}

// newDisputes gives chain A's own factory permissionless games.
func newDisputes(s *stack) *disputes { return disputesOf(s, chainA) }

func disputesOf(s *stack, chain uint64) *disputes {
	d := &disputes{stack: s, chain: chain, liar: devnet.MustUser(5).Key}
	s.write("invalid.elf", string(alwaysInvalid()))
	s.run(`printf '#!/bin/sh\n' >no-server && chmod +x no-server
		cannon load-elf --type=multithreaded64-5 --path=invalid.elf --out=prestate.bin.gz --meta= && cannon witness --input=prestate.bin.gz >witness.json`, nil)
	var witness struct{ WitnessHash common.Hash }
	require.NoError(s.t, json.Unmarshal([]byte(s.read("witness.json")), &witness))
	d.prestate = witness.WitnessHash

	const mips, superFaultGame = 11, 14 // among OPCM's implementations
	at, owner := s.genesis.Addresses[chain], l1Role(devkeys.L1ProxyAdminOwnerRole)
	if chain != chainA {
		owner = roleKey(devkeys.L1ProxyAdminOwnerRole, chain)
	}
	implementations := s.words(asAddress(s.words(at.SystemConfigProxy, "lastUsedOPCM()")[0]), "implementations()")
	args := gameargs.GameArgs{
		AbsolutePrestate: d.prestate, Vm: asAddress(implementations[mips]), AnchorStateRegistry: at.AnchorStateRegistryProxy, Weth: asAddress(s.words(at.SystemConfigProxy, "delayedWETH()")[0]),
	}
	s.transact(s.onL1, owner, at.DisputeGameFactoryProxy, nil, encodeCall("setImplementation(uint32,address,bytes)", permissionless, asAddress(implementations[superFaultGame]), args.PackPermissionless()))
	s.transact(s.onL1, owner, at.DisputeGameFactoryProxy, nil, encodeCall("setInitBond(uint32,uint256)", permissionless, gameBond))
	s.respect(chain, permissionless)
	return d
}

// alwaysInvalid stands in for kona: a MIPS64 program that counts to four, and exits with 1.
func alwaysInvalid() []byte {
	const entry, codeAt, symbolsAt, namesAt, sectionsAt = 0x10000, 0x100, 0x180, 0x1c0, 0x200
	code := []uint32{0x24080001, 0x25080001, 0x25080001, 0x25080001, 0x24040001 /* a0 = 1 */, 0x24021455 /* v0 = exit_group */, 0x0000000c /* syscall */}
	size := uint64(binary.Size(code))
	file := make([]byte, 0x300)
	for offset, part := range map[int]any{
		0: elf.Header64{
			Ident: [16]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2MSB), 1}, Type: uint16(elf.ET_EXEC), Machine: uint16(elf.EM_MIPS), Version: 1,
			Entry: entry, Phoff: 64, Shoff: sectionsAt, Ehsize: 64, Phentsize: 56, Phnum: 1, Shentsize: 64, Shnum: 3, Shstrndx: 2,
		},
		64:     elf.Prog64{Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_R | elf.PF_X), Off: codeAt, Vaddr: entry, Paddr: entry, Filesz: size, Memsz: size, Align: 4},
		codeAt: code,
		sectionsAt: []elf.Section64{ // cannon needs a table of symbols
			{}, {Type: uint32(elf.SHT_SYMTAB), Off: symbolsAt, Size: 2 * elf.Sym64Size, Link: 2, Entsize: elf.Sym64Size}, {Type: uint32(elf.SHT_STRTAB), Off: namesAt, Size: 1},
		},
	} {
		must.Get(binary.Encode(file[offset:], binary.BigEndian, part))
	}
	return file
}

// ownFlags adds what the fault-proof programs have besides their factory and their node.
func (d *disputes) ownFlags(m *machine, chains ...uint64) shellVars {
	last := chains[len(chains)-1] // each factory's challenger has a key of its own
	challenger := fmt.Sprintf("%s --l1-beacon=%s --datadir=games-%d --l1-genesis=chains/l1-genesis.json --depset-config=chains/%s --http-poll-interval=1s "+
		"--cannon-bin=bin/cannon --cannon-kona-server=./no-server --cannon-kona-prestate=prestate.bin.gz --max-concurrency=8 --resubmission-timeout=6s", d.senderFlags(devnet.MustUser(6+last-chainA).Key), d.l1.Beacon(), last, d.genesis.SetFile(d.chain))
	for _, id := range chains {
		challenger += fmt.Sprintf(" --l2-eth-rpc=%s --rollup-config=chains/%s --l2-genesis=chains/%s", m.clientURL(id), genesis.RollupFile(id), genesis.L2File(id))
	}
	return m.vars(d.chain).with("CHALLENGER_FLAGS", challenger).
		with("PROPOSER_FLAGS", d.senderFlags(must.Get(d.keys.Proposer(d.chain)))+" --proposal-interval=10s --poll-interval=1s --allow-non-finalized --rpc.addr=127.0.0.1 --rpc.port=0").
		with("MONITOR_FLAGS", fmt.Sprintf("--l1-eth-rpc=%s --monitor-interval=3s --metrics.enabled --metrics.addr=127.0.0.1 --metrics.port=%d", d.l1.HTTP(), d.port("monitor")))
}

// connected returns the guide's command lines for the factory of some chains.
func (d *disputes) connected(m *machine, chains ...uint64) map[string]string {
	return d.servicesOf(stepConnect, d.ownFlags(m, chains...))
}

// onOldNode returns those that chain A has without us.
func (d *disputes) onOldNode() map[string]string {
	vars := d.ownFlags(d.first, chainA)
	factory := fmt.Sprint(" --game-factory-address=", d.ofPortal(chainA, "disputeGameFactory()"))
	return map[string]string{
		"op-proposer":   "op-proposer --game-type=9 --superroot-rpcs=" + vars["OLD"] + factory + " " + vars["PROPOSER_FLAGS"],
		"op-challenger": "op-challenger --game-types=super-cannon-kona --superroot-rpc=" + vars["OLD"] + factory + " " + vars["CHALLENGER_FLAGS"],
	}
}

// propose runs op-proposer until it has opened a game, and returns that game's index.
func (d *disputes) propose(programs map[string]string) uint64 {
	factory := d.ofPortal(d.chain, "disputeGameFactory()")
	index := d.number(factory, "gameCount()")
	d.start("proposer", programs["op-proposer"])
	d.until("a proposal", func() (bool, error) { return d.number(factory, "gameCount()") > index, nil })
	d.kill("proposer")
	return index
}

func (s *stack) gameAt(chain, index uint64) common.Address {
	return asAddress(s.words(s.ofPortal(chain, "disputeGameFactory()"), "gameAtIndex(uint256)", bigInt(index))[2])
}

// holds shows that op-challenger counters a false root, and leaves all honest ones alone. node has the true roots.
// It returns the index of the honest game.
func (d *disputes) holds(phase, node string, programs map[string]string) uint64 {
	d.t.Helper()
	d.say(phase)
	d.kill(d.challenger())
	d.start(d.challenger(), programs["op-challenger"])
	d.safeRoot(node, d.present())
	index := d.propose(programs)
	d.judges(phase, node, d.gameAt(d.chain, index))
	return index
}

// challenger names the service of the present factory.
func (d *disputes) challenger() string {
	return fmt.Sprint("challenger-", d.ofPortal(d.chain, "disputeGameFactory()"))
}

// judges is holds for a challenger that runs, and a proposal that has been made.
func (d *disputes) judges(phase, node string, honest common.Address) {
	d.t.Helper()
	proposed := d.safeRoot(node, d.number(honest, "l2SequenceNumber()"))
	require.EqualValues(d.t, proposed.SuperRoot, d.words(honest, "rootClaim()")[0], phase)
	root := proposed.Super.(*eth.SuperV1)
	root.Chains[len(root.Chains)-1].Output[0]++
	untrue := d.openGame(d.liar, d.chain, permissionless, root)
	d.honest, d.untrue = append(d.honest, honest), append(d.untrue, untrue)

	d.until("the false root to be countered: "+phase, func() (bool, error) { return d.number(untrue, "claimDataLen()") > 1, nil })
	d.until("op-challenger to have judged the honest game", func() (bool, error) {
		log := d.read("logs", d.challenger())
		count := func(message string) int {
			return len(regexp.MustCompile("(?i)"+message+".*"+honest.Hex()).FindAllString(log, -1))
		}
		return count("Game info") > count("Error when acting on game"), nil
	})
	for i, game := range d.honest {
		require.EqualValues(d.t, 1, d.number(game, "claimDataLen()"), "%s: honest proposal %d is left alone", phase, i)
	}
}

// lieToTheBottom attacks each answer in the last false game, until the challenger refutes a claim with a step on L1.
func (d *disputes) lieToTheBottom() {
	const counteredBy, value, position = 1, 4, 5 // in a claim
	game := d.untrue[len(d.untrue)-1]
	for depth := uint64(1); depth < genesis.ShortMaxDepth; depth += 2 { // each depth has one claim, so that is its index too
		d.until(fmt.Sprint("an answer at depth ", depth), func() (bool, error) { return d.number(game, "claimDataLen()") > depth, nil })
		answer := d.words(game, "claimData(uint256)", bigInt(depth))
		bond := d.words(game, "getRequiredBond(uint128)", new(big.Int).Lsh(answer[position].Big(), 1))[0].Big()
		d.transact(d.onL1, d.liar, game, bond, encodeCall("attack(bytes32,uint256,bytes32)", answer[value], bigInt(depth), common.Hash{31: byte(depth)}))
	}
	d.until("the step", func() (bool, error) {
		return d.words(game, "claimData(uint256)", bigInt(genesis.ShortMaxDepth))[counteredBy] != common.Hash{}, nil
	})
}

// allEndRightly waits for the clocks.
func (d *disputes) allEndRightly() {
	for want, games := range map[gametypes.GameStatus][]common.Address{gametypes.GameStatusDefenderWon: d.honest, gametypes.GameStatusChallengerWon: d.untrue} {
		for i, game := range games {
			d.until(fmt.Sprintf("game %d to end as %s", i, want), func() (bool, error) { return d.number(game, "status()") != uint64(gametypes.GameStatusInProgress), nil })
			require.Equal(d.t, want, gametypes.GameStatus(d.number(game, "status()")), "game %d", i)
		}
	}
}

func (s *stack) get(url string) (string, error) {
	answer, err := http.DefaultClient.Do(must.Get(http.NewRequestWithContext(s.ctx, http.MethodGet, url, nil)))
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", answer.Status, body)
	}
	return string(body), err
}

func (d *disputes) monitorAgrees(programs map[string]string) {
	d.start("monitor", programs["op-dispute-mon"])
	var seen string
	d.until("op-dispute-mon to judge both kinds of games", func() (bool, error) {
		metrics, err := d.get(localURL(d.port("monitor")) + "/metrics")
		seen = strings.Join(regexp.MustCompile(`(?m)^op_dispute_mon_games_agreement.* [1-9]`).FindAllString(metrics, -1), "\n")
		return strings.Contains(seen, `root_agreement="agree"`) && strings.Contains(seen, `root_agreement="disagree"`), err
	})
	require.NotContains(d.t, seen, `result_correctness="incorrect"`)
}

// sendMigration is the owner's part. It is a plain account, so it makes the delegatecall by EIP-7702.
func (s *stack) sendMigration() {
	var call struct {
		From, To common.Address
		Data     hexutil.Bytes
	}
	require.NoError(s.t, json.Unmarshal([]byte(s.read("migration.json")), &call))
	owner := l1Role(devkeys.L1ProxyAdminOwnerRole)
	nonce := must.Get(s.onL1.PendingNonceAt(s.ctx, call.From))
	delegation := must.Get(types.SignSetCode(owner, types.SetCodeAuthorization{Address: call.To, Nonce: nonce + 1}))
	fee := eth.GWei(10).ToU256()
	s.mine(s.onL1, owner, &types.SetCodeTx{Nonce: nonce, To: call.From, Data: call.Data, Gas: 16_000_000, GasTipCap: fee, GasFeeCap: fee, AuthList: []types.SetCodeAuthorization{delegation}})
}

func (s *stack) deposit(chain uint64, to devnet.Account, value *big.Int) {
	s.transact(s.onL1, devnet.MustUser(1).Key, s.genesis.Addresses[chain].OptimismPortalProxy, value,
		encodeCall("depositTransaction(address,uint256,uint64,bool,bytes)", to.Address, value, uint64(100_000), false, []byte{}))
}

const withdrawalTuple = "(uint256 nonce,address sender,address target,uint256 value,uint256 gasLimit,bytes data)"

// withdrawal pays to its sender's address on L1, which has nothing else.
type withdrawal struct {
	*stack
	chain uint64
	hash  common.Hash
	tx    withdrawalTx
}

type withdrawalTx struct {
	Nonce           *big.Int
	Sender, Target  common.Address
	Value, GasLimit *big.Int
	Data            []byte
}

func (s *stack) withdraw(chain uint64, from devnet.Account, value *big.Int) *withdrawal {
	receipt := s.transact(s.dial(s.first.clientURL(chain)), from.Key, predeploys.L2ToL1MessagePasserAddr, value, nil)
	m, err := withdrawals.ParseMessagePassed(receipt)
	require.NoError(s.t, err)
	return &withdrawal{s, chain, m.WithdrawalHash, withdrawalTx{m.Nonce, m.Sender, m.Target, m.Value, m.GasLimit, m.Data}}
}

func (w *withdrawal) prove(game uint64) {
	client := w.dial(w.first.clientURL(w.chain))
	block := bigInt(must.Get(w.genesis.Rollup[w.chain].TargetBlockNumber(w.number(w.gameAt(w.chain, game), "l2SequenceNumber()"))))
	header := must.Get(client.HeaderByNumber(w.ctx, block))
	proof, err := gethclient.New(client.Client()).GetProof(w.ctx, predeploys.L2ToL1MessagePasserAddr, []string{withdrawals.StorageSlotOfWithdrawalHash(w.hash).Hex()}, block)
	require.NoError(w.t, err)
	var nodes [][]byte
	for _, node := range proof.StorageProof[0].Proof {
		nodes = append(nodes, common.FromHex(node))
	}
	output := struct{ Version, State, Withdrawals, Block common.Hash }{State: header.Root, Withdrawals: proof.StorageHash, Block: header.Hash()}
	w.transact(w.onL1, devnet.MustUser(2).Key, w.genesis.Addresses[w.chain].OptimismPortalProxy, nil,
		encodeCall("proveWithdrawalTransaction("+withdrawalTuple+",uint256,(bytes32 version,bytes32 state,bytes32 withdrawals,bytes32 block),bytes[])", w.tx, bigInt(game), output, nodes))
}

func (w *withdrawal) isPaid() {
	w.transact(w.onL1, devnet.MustUser(2).Key, w.genesis.Addresses[w.chain].OptimismPortalProxy, nil, encodeCall("finalizeWithdrawalTransaction("+withdrawalTuple+")", w.tx))
	require.Equal(w.t, w.tx.Value, must.Get(w.onL1.BalanceAt(w.ctx, w.tx.Target, nil)))
}
