package stock

import (
	"encoding/binary"
	"math/big"
	"math/rand"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/consensus/misc/eip1559"
	"github.com/ethereum/go-ethereum/core"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/core/vm"
	"github.com/ethereum/go-ethereum/core/vm/program"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
)

// draw makes random blocks for the differential test. It prefers values at a limit, and one beside it.
type draw struct {
	*rand.Rand
	t       *testing.T
	chain   *enginetest.Chain
	targets []common.Address
	limits  []inputLimit
	show    func(*program.Program) // takes a result off the stack
}

// drawnDeposits is how many random deposits a block has, after those that set its fees.
const drawnDeposits = 5

// newDraw adds contracts to the chain's genesis.
func newDraw(t *testing.T, r *rand.Rand, chain *enginetest.Chain) *draw {
	d := &draw{Rand: r, t: t, chain: chain, show: logTop}
	d.targets = []common.Address{{}, enginetest.Echo, enginetest.Fail, enginetest.Log, params.HistoryStorageAddress, params.BeaconRootsAddress,
		params.OptimismBaseFeeRecipient, params.OptimismL1FeeRecipient, enginetest.Recipient(0), enginetest.Recipient(1)}
	for _, a := range chain.Accounts {
		d.targets = append(d.targets, a.Addr)
	}
	for i := range byte(8) {
		addr := common.Address{0xc0, i}
		d.targets = append(d.targets, addr)
		chain.Genesis.Alloc[addr] = types.Account{Nonce: 1, Balance: big.NewInt(1000), Code: d.code(1), Storage: map[common.Hash]common.Hash{{31: 1}: {31: 1}}}
	}
	l1Block := chain.Genesis.Alloc[types.L1BlockAddr]
	l1Block.Code = program.New().Push(32).Op(vm.CALLDATALOAD).Push(0).Op(vm.CALLDATALOAD, vm.SSTORE).Bytes()
	chain.Genesis.Alloc[types.L1BlockAddr] = l1Block
	return d
}

func oneOf[T any](d *draw, of ...T) T { return of[d.Intn(len(of))] }

// mostly is the usual value, and in one of twelve cases one of the others.
func mostly[T any](d *draw, usual T, others ...T) T {
	if d.Intn(12) > 0 {
		return usual
	}
	return oneOf(d, others...)
}

func (d *draw) bytes(n int) []byte {
	out := make([]byte, n)
	if d.Intn(3) > 0 {
		_, _ = d.Read(out)
	}
	return out
}

func (d *draw) word() []byte {
	return oneOf(d, []byte{0}, []byte{1}, []byte{byte(d.Intn(256))}, d.bytes(32), common.MaxHash[:], common.Hash{0x80}.Bytes())
}

func (d *draw) target() common.Address {
	if d.Intn(6) == 0 {
		return common.Address{19: byte(1 + d.Intn(0x12))}
	}
	return oneOf(d, d.targets...)
}

// logTop logs the top of the stack, so that receipts show it.
func logTop(p *program.Program) { p.Push(0).Push(0).Op(vm.LOG1) }

// code is a program without jumps. Programs that it creates nest to the given depth.
func (d *draw) code(depth int) []byte {
	p := program.New()
	for range 1 + d.Intn(8) {
		d.statement(p, depth)
	}
	switch d.Intn(10) {
	case 0:
		p.Push(32).Push(0).Op(vm.REVERT)
	case 1:
		p.Selfdestruct(d.target())
	case 2:
		p.Append(d.bytes(3))
	case 3:
		p.Return(0, oneOf(d, 1, params.MaxCodeSize, params.MaxCodeSize+1))
	case 4:
		p.ReturnData(oneOf(d, []byte{0xef}, types.AddressToDelegation(d.target()), []byte{byte(vm.CALLER), byte(vm.SELFDESTRUCT)}))
	}
	return p.Bytes()
}

func (d *draw) statement(p *program.Program, depth int) {
	switch d.Intn(9) {
	case 0:
		p.Push(d.word()).Push(d.word()).Push(d.word()).Op(oneOf(d, vm.ADD, vm.MUL, vm.SUB, vm.DIV, vm.SDIV, vm.MOD, vm.SMOD, vm.ADDMOD, vm.MULMOD,
			vm.EXP, vm.SIGNEXTEND, vm.SLT, vm.SGT, vm.BYTE, vm.SHL, vm.SHR, vm.SAR, vm.CLZ, vm.BLOBHASH, vm.CALLDATALOAD))
	case 1:
		p.Op(oneOf(d, vm.ORIGIN, vm.CALLER, vm.CALLVALUE, vm.GASPRICE, vm.COINBASE, vm.TIMESTAMP, vm.NUMBER, vm.PREVRANDAO, vm.GASLIMIT,
			vm.CHAINID, vm.SELFBALANCE, vm.BASEFEE, vm.BLOBBASEFEE, vm.GAS, vm.MSIZE, vm.RETURNDATASIZE))
	case 2:
		p.Push(d.target()).Op(oneOf(d, vm.BALANCE, vm.EXTCODESIZE, vm.EXTCODEHASH))
	case 3:
		p.Push(d.Intn(3)).Push(d.Intn(3)).Op(oneOf(d, vm.SSTORE, vm.SSTORE, vm.TSTORE)).Push(d.Intn(3)).Op(oneOf(d, vm.SLOAD, vm.TLOAD))
	case 4:
		p.Push(oneOf(d, 0, 1, 2, 256, 257)).Op(vm.NUMBER, vm.SUB, vm.BLOCKHASH)
	case 5:
		p.Push(d.word()).Push(d.Intn(100)).Op(vm.MSTORE).Push(d.Intn(100)).Push(d.Intn(100)).Push(d.Intn(100)).Op(vm.MCOPY)
		p.Push(200).Push(0).Op(vm.KECCAK256)
	case 6, 7:
		op := oneOf(d, vm.CALL, vm.CALLCODE, vm.DELEGATECALL, vm.STATICCALL)
		p.Push(32).Push(0).Push(oneOf(d, 0, 32, 128)).Push(0)
		if op == vm.CALL || op == vm.CALLCODE {
			p.Push(oneOf(d, 0, 1, 1<<40))
		}
		p.Push(d.target()).Push(oneOf(d, 0, 2300, 100_000)).Op(op)
	default:
		var code []byte
		if depth > 0 {
			code = d.code(depth - 1)
		}
		p.Mstore(code, 0).Push(d.Intn(2)).Push(mostly(d, len(code), params.MaxInitCodeSize, params.MaxInitCodeSize+1)).Push(0).Push(d.Intn(2))
		p.Op(oneOf(d, vm.CREATE, vm.CREATE2))
	}
	d.show(p)
}

// precompileCall is init code that calls a precompile, and logs the outcome. Zeros follow the input up to the size.
func (d *draw) precompileCall() []byte {
	addr := oneOf(d, common.Address{19: byte(1 + d.Intn(0x11))}, common.Address{19: byte(1 + d.Intn(0x11))}, common.Address{18: 1})
	size := oneOf(d, 0, 64, 96, 128, 160, 192, 213, 256, 288, 384, 512, d.Intn(600))
	input := d.bytes(size)
	switch d.Intn(4) {
	case 0:
		l := oneOf(d, d.limits...)
		addr, input, size = common.Address{19: l.precompile}, nil, int(l.bytes+oneOf(d, 0, l.element))
	case 1: // MODEXP, with the lengths of base, exponent and modulus
		addr, input = common.Address{19: 5}, nil
		for _, length := range []int64{oneOf[int64](d, 0, 1, 32, 33, 1024, 1025), oneOf[int64](d, 0, 1, 32, 33), oneOf[int64](d, 0, 1, 32, 33, 1024, 1025)} {
			input = append(input, common.BigToHash(big.NewInt(length)).Bytes()...)
		}
		input = append(input, d.bytes(d.Intn(130))...)
		size = len(input)
	}
	if addr == (common.Address{19: 9}) && len(input) > 2 {
		clear(input[:3]) // the rounds of BLAKE2
	}
	p := program.New().Mstore(input, 0).Push(0).Push(0).Push(size).Push(0).Push(addr).Op(vm.GAS, vm.STATICCALL)
	logTop(p)
	return p.Op(vm.RETURNDATASIZE).Push(0).Push(0).Op(vm.RETURNDATACOPY, vm.RETURNDATASIZE).Push(0).Op(vm.LOG0).Bytes()
}

// call returns what a transaction or a deposit does, and gas that is mostly enough.
func (d *draw) call() (to *common.Address, data []byte, gas uint64) {
	switch d.Intn(10) {
	case 0, 1, 2:
		return nil, d.code(2), 6_000_000
	case 3, 4:
		return nil, d.precompileCall(), 12_000_000
	case 5:
		return nil, common.RightPadBytes(d.code(0), oneOf(d, params.MaxInitCodeSize, params.MaxInitCodeSize+1)), 3_000_000
	}
	target := d.target()
	return &target, d.bytes(oneOf(d, 0, 4, 32, 500, 5000)), 1_000_000
}

// gas is the given amount, or one at a limit.
func (d *draw) gas(usual uint64, to *common.Address, data []byte, list types.AccessList, auths []types.SetCodeAuthorization) uint64 {
	intrinsic, err := core.IntrinsicGas(data, list, auths, to == nil, true, true, true)
	require.NoError(d.t, err)
	floor, err := core.FloorDataGas(data)
	require.NoError(d.t, err)
	if d.Intn(4) > 0 {
		return usual
	}
	return oneOf(d, intrinsic-1, intrinsic, floor-1, floor, intrinsic+uint64(d.Intn(50_000)), params.MaxTxGas, params.MaxTxGas+1)
}

func (d *draw) encode(tx *types.Transaction) []byte {
	raw, err := tx.MarshalBinary()
	require.NoError(d.t, err)
	return raw
}

func (d *draw) deposit() []byte {
	to, data, gas := d.call()
	amount := func() *big.Int { return oneOf(d, common.Big0, common.Big0, common.Big1, big.NewInt(params.Ether)) }
	return d.encode(types.NewTx(&types.DepositTx{
		SourceHash: crypto.Keccak256Hash(binary.BigEndian.AppendUint64(nil, d.Uint64())), From: oneOf(d, d.targets...), To: to,
		Mint: amount(), Value: amount(), Gas: d.gas(gas, to, data, nil, nil), Data: data,
	}))
}

// attributes have random fee parameters and deposits.
func (d *draw) attributes(parent engine.BlockInfo) *eth.PayloadAttributes {
	a := d.chain.Attributes(parent)
	copy(a.EIP1559Params[:], eip1559.EncodeHolocene1559Params(oneOf[uint64](d, 8, 50, 250), oneOf[uint64](d, 1, 2, 6)))
	*a.MinBaseFee = oneOf[uint64](d, 0, 1, 1_000_000)
	*a.GasLimit = oneOf[eth.Uint64Quantity](d, 100_000_000, 400_000_000)
	a.PrevRandao = eth.Bytes32(d.bytes(32))
	a.SuggestedFeeRecipient = mostly(d, a.SuggestedFeeRecipient, d.targets...)

	// op-geth reads the scalar of the DA footprint from the first deposit, op-reth from the state.
	footprint := oneOf[uint16](d, 0, 1, 400, 8000)
	info := enginetest.Decode(d.t, a.Transactions[0]).Data()
	binary.BigEndian.PutUint16(info[types.JovianL1AttributesLen-2:], footprint)
	var scalars, operator common.Hash
	binary.BigEndian.PutUint32(scalars[16:], oneOf[uint32](d, 0, 1368, 1<<32-1))
	binary.BigEndian.PutUint32(scalars[20:], oneOf[uint32](d, 0, 810_949, 1<<32-1))
	binary.BigEndian.PutUint16(operator[18:], footprint)
	binary.BigEndian.PutUint32(operator[20:], oneOf[uint32](d, 0, 1, 1_000_000))
	binary.BigEndian.PutUint64(operator[24:], oneOf[uint64](d, 0, 1, params.GWei))
	a.Transactions = nil
	for _, data := range [][]byte{
		info,
		append(types.L1BaseFeeSlot.Bytes(), common.BigToHash(big.NewInt(oneOf[int64](d, 0, 7, params.GWei))).Bytes()...),
		append(types.L1BlobBaseFeeSlot.Bytes(), common.BigToHash(big.NewInt(oneOf[int64](d, 0, 1, params.GWei))).Bytes()...),
		append(types.L1FeeScalarsSlot.Bytes(), scalars[:]...),
		append(types.OperatorFeeParamsSlot.Bytes(), operator[:]...),
	} {
		a.Transactions = append(a.Transactions, d.encode(types.NewTx(&types.DepositTx{
			SourceHash: crypto.Keccak256Hash(parent.Hash[:], data), From: depositor, To: &types.L1BlockAddr, Gas: 100_000, Value: new(big.Int), Data: data,
		})))
	}
	for range drawnDeposits {
		a.Transactions = append(a.Transactions, d.deposit())
	}
	return a
}

func (d *draw) nonce(s engine.Session, of enginetest.Account) uint64 {
	a, err := s.Account(d.t.Context(), of.Addr)
	require.NoError(d.t, err)
	return a.Nonce
}

func (d *draw) authorizations(s engine.Session) (out []types.SetCodeAuthorization) {
	for range mostly(d, 1, 2, 3) {
		by := oneOf(d, d.chain.Accounts...)
		auth, err := types.SignSetCode(by.Key, types.SetCodeAuthorization{
			ChainID: *uint256.NewInt(mostly(d, uint64(d.chain.ID), 0, 1)), Address: d.target(), Nonce: d.nonce(s, by) + oneOf[uint64](d, 0, 0, 1),
		})
		require.NoError(d.t, err)
		auth.V = mostly(d, auth.V, 2, auth.V^1)
		out = append(out, auth)
	}
	return out
}

// transaction is of any type, and mostly valid at the end of the session.
func (d *draw) transaction(s engine.Session) []byte {
	from := oneOf(d, d.chain.Accounts...)
	to, data, gas := d.call()
	nonce := d.nonce(s, from) + mostly[uint64](d, 0, 0, 1)
	value := mostly(d, big.NewInt(d.Int63n(2)), new(big.Int).Lsh(common.Big1, 100), big.NewInt(params.Ether))
	base := s.Header().BaseFee.Int64()
	price := big.NewInt(mostly(d, base+d.Int63n(params.GWei), base, max(base-1, 0)))
	tip := mostly(d, big.NewInt(d.Int63n(price.Int64()+1)), common.Big0, new(big.Int).Add(price, common.Big1))
	id := d.chain.Genesis.Config.ChainID
	signer := types.LatestSignerForChainID(id)
	var list types.AccessList
	for range d.Intn(3) {
		list = append(list, types.AccessTuple{Address: d.target(), StorageKeys: []common.Hash{{}, {31: 1}, {}}[:d.Intn(4)]})
	}
	var tx types.TxData
	switch kind := d.Intn(4); {
	case kind == 0:
		signer = oneOf[types.Signer](d, signer, types.HomesteadSigner{})
		tx = &types.LegacyTx{Nonce: nonce, GasPrice: price, Gas: d.gas(gas, to, data, nil, nil), To: to, Value: value, Data: data}
	case kind == 1:
		tx = &types.AccessListTx{ChainID: id, Nonce: nonce, GasPrice: price, Gas: d.gas(gas, to, data, list, nil), To: to, Value: value, Data: data, AccessList: list}
	case kind == 2 && to != nil:
		auths := d.authorizations(s)
		tx = &types.SetCodeTx{
			ChainID: uint256.MustFromBig(id), Nonce: nonce, GasTipCap: uint256.MustFromBig(tip), GasFeeCap: uint256.MustFromBig(price),
			Gas: d.gas(gas, to, data, list, auths), To: *to, Value: uint256.MustFromBig(value), Data: data, AccessList: list, AuthList: auths,
		}
	default:
		tx = &types.DynamicFeeTx{
			ChainID: id, Nonce: nonce, GasTipCap: tip, GasFeeCap: price, Gas: d.gas(gas, to, data, list, nil), To: to, Value: value, Data: data, AccessList: list,
		}
	}
	return d.encode(types.MustSignNewTx(from.Key, signer, tx))
}
