package devnet

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
)

// FlashDesk is a FlashLender of a market's quote token and a FlashTrader that sells on a second rollup.
type FlashDesk struct {
	Lender, Trader common.Address

	m      *Market
	chains [2]uint64
	trader abi.ABI
}

// OpenFlashDesk creates the contracts for an owner, and gives the lender of the first chain its funds. maker pays.
func (m *Market) OpenFlashDesk(ctx context.Context, maker Account, owner common.Address, chains [2]uint64, funds *big.Int) (*FlashDesk, error) {
	f := &FlashDesk{m: m, chains: chains}
	b := m.d.patientBundle()
	add := func(name string, args ...any) (common.Address, abi.ABI, error) {
		contract, err := m.d.artifact(name)
		if err != nil {
			return common.Address{}, abi.ABI{}, err
		}
		packed, err := contract.ABI.Pack("", args...)
		code := slices.Concat([]byte(contract.Bytecode.Object), packed)
		b.Tx(maker, create(chains[0], common.Hash{}, code))
		return created(common.Hash{}, code), contract.ABI, err
	}
	var err error
	if f.Lender, _, err = add("FlashLender", owner, m.Quote); err != nil {
		return nil, err
	}
	if f.Trader, f.trader, err = add("FlashTraderV2", owner, f.Lender, m.Pool, m.Quote, new(big.Int).SetUint64(chains[1])); err != nil {
		return nil, err
	}
	if _, err := b.Tx(maker, MintToken(chains[0], 0, m.Quote, f.Lender, funds)).Execute(ctx); err != nil {
		return nil, fmt.Errorf("open a flash desk: %w", err)
	}
	return f, nil
}

// Call calls the trader of a chain.
func (f *FlashDesk) Call(chain uint64, method string, args ...any) intent.Call {
	data, err := f.trader.Pack(method, args...)
	if err != nil {
		panic(fmt.Sprintf("call data of FlashTrader.%s: %v", method, err)) // a mistake in the program
	}
	return intent.Call{ChainID: chain, To: f.Trader, Data: data}
}

// Tx is a transaction to the trader of the first chain.
func (f *FlashDesk) Tx(method string, args ...any) Tx {
	return Tx{Chain: f.chains[0], To: f.Trader, Data: f.Call(f.chains[0], method, args...).Data}
}

// Trade borrows and buys on the first chain, sells on the second, and repays.
func (f *FlashDesk) Trade(loan, minProfit *big.Int) intent.Call {
	return f.Call(f.chains[0], "trade", loan, minProfit)
}

// Expect is what Trade would gain now, or lose, by one read of both chains.
func (f *FlashDesk) Expect(ctx context.Context, loan *big.Int) (*big.Int, error) {
	call := f.Call(f.chains[0], "expect", loan)
	returned, err := f.m.d.RPC().CallContract(ctx, client.CallArgs{ChainID: hexutil.Uint64(call.ChainID), To: call.To, Data: call.Data})
	if err != nil {
		return nil, fmt.Errorf("FlashTrader.expect: %w", err)
	}
	out, err := f.trader.Unpack("expect", returned)
	if err != nil {
		return nil, fmt.Errorf("FlashTrader.expect: %w", err)
	}
	return out[0].(*big.Int), nil
}

// Holdings lists all that a trade could change, on both chains: the tokens of the contracts and of an owner, and the
// owner's deposit.
func (f *FlashDesk) Holdings(ctx context.Context, owner common.Address) (map[string]string, error) {
	out := map[string]string{}
	for _, chain := range f.chains {
		for who, holder := range map[string]common.Address{"lender": f.Lender, "trader": f.Trader, "pool": f.m.Pool, "owner": owner} {
			for what, token := range map[string]common.Address{"base": f.m.Base, "quote": f.m.Quote} {
				balance, err := f.m.d.BalanceOf(ctx, chain, token, holder)
				if err != nil {
					return nil, err
				}
				out[fmt.Sprintf("%s of the %s on %d", what, who, chain)] = balance.String()
			}
		}
		deposit, err := f.m.d.Client(chain).StorageAt(ctx, intent.Entry, intent.DepositSlot(owner), nil)
		if err != nil {
			return nil, fmt.Errorf("deposit of %s on chain %d: %w", owner, chain, err)
		}
		out[fmt.Sprintf("deposit on %d", chain)] = new(big.Int).SetBytes(deposit).String()
	}
	return out, nil
}
