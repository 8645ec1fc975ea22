package registrycmd

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
	"github.com/ethereum/go-ethereum/common"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/initcode"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

var (
	recipientFlag = &cli.StringFlag{Name: "recipient", Usage: "The account on L1 that gets the rest of the fees."}
	percentFlag   = &cli.StringFlag{Name: "percent", Usage: "The operators' part of the fees, such as 12.5."}

	percentForm = regexp.MustCompile(`^(\d{1,3}(?:\.\d{1,2})?) ?%?$`)
)

func (r *run) chainArg() (uint64, error) {
	chain, err := input.ParseNumber(r.c.Args().First())
	if err == nil && chain == 0 {
		err = errors.New("0: expected a chain ID")
	}
	if err != nil {
		return 0, program.UsageError("chain %w", err)
	}
	return chain, nil
}

func listChain(r *run) (*plan, error) {
	chain, err := r.chainArg()
	if err != nil {
		return nil, err
	}
	address, err := parseAddress("SystemConfig", r.c.Args().Get(1))
	if err != nil {
		return nil, err
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	listed, err := r.registry.SystemConfig(r.ctx, chain)
	if err != nil {
		return nil, err
	}
	if listed == address {
		return nil, fmt.Errorf("chain %d is listed already, with this SystemConfig", chain)
	}
	config := stake.Contract{L1: r.l1, Address: address}
	id, err := config.L2ChainID(r.ctx)
	if err != nil {
		return nil, fmt.Errorf("expected the chain's SystemConfig, which is l1_system_config_address in its rollup.json: %w", err)
	}
	if !id.IsUint64() || id.Uint64() != chain {
		return nil, fmt.Errorf("%s is the SystemConfig of chain %s: expected that of chain %d", address, id, chain)
	}
	owner, err := config.Owner(r.ctx)
	if err != nil {
		return nil, err
	}
	p := planOf(r.registry.ListChain(chain, address))
	if listed != (common.Address{}) {
		p = planOf(r.registry.MoveChain(chain, address))
	}
	p.final = fmt.Sprintf("whoever owns %s, now %s, decides whether the set sequences chain %d", address, owner, chain)
	return p.then("%s can now run `registry opt-in %d`.", owner, chain), nil
}

func setChain(in bool) func(*run) (*plan, error) {
	return func(r *run) (*plan, error) {
		chain, err := r.chainArg()
		if err != nil {
			return nil, err
		}
		if err := r.connect(); err != nil {
			return nil, err
		}
		next := "The set follows once the transaction is final on L1."
		if !in {
			next += fmt.Sprintf("\nwarning: the cross-safe heads of all other chains in its dependency set wait for chain %d. Have a sequencer and a batcher ready for it by then.", chain)
		}
		return planOf(r.registry.SetChain(chain, in)).then("%s", next), nil
	}
}

func share(r *run) (*plan, error) {
	recipient, err := parseAddress("--"+recipientFlag.Name, r.c.String(recipientFlag.Name))
	if err != nil {
		return nil, err
	}
	bps, ok := parsePercent(r.c.String(percentFlag.Name))
	if !ok {
		return nil, program.UsageError("--%s: %.20q: expected 0 to 100, with at most two decimals", percentFlag.Name, r.c.String(percentFlag.Name))
	}
	if err := r.connect(); err != nil {
		return nil, err
	}
	if err := r.checkGasToken(); err != nil {
		return nil, err
	}
	p := planOf()
	factory, address, err := r.findShare(p, recipient, bps)
	if err != nil {
		return nil, err
	}
	exists, err := r.hasCode(address)
	if err != nil {
		return nil, err
	}
	if !exists {
		p.calls = append(p.calls, factory.CreateShare(recipient, bps))
	}
	return p.then(`The fee share is at %[1]s on L1.
On the chain, the owner of the L2 ProxyAdmin calls setWithdrawalNetwork(0), which is L1, and then setRecipient(%[1]s) of each vault that it shares:
  SequencerFeeVault  %s
  BaseFeeVault       %s
  L1FeeVault         %s
  OperatorFeeVault   %s
Never do that on a chain with a custom gas token: its vaults could no longer pay out.
Send both calls together, or use setWithdrawalRoute where the vault has it: a withdrawal in between goes to the old recipient's address on L1.
Fees arrive when a vault's withdrawal is finalized on L1. The recipient gets its part with: op-shared-sequencer registry claim --payee %s`,
		address, predeploys.SequencerFeeVaultAddr, predeploys.BaseFeeVaultAddr, predeploys.L1FeeVaultAddr, predeploys.OperatorFeeVaultAddr, recipient), nil
}

// findShare returns the address of a share, and who creates it. A second distributor's own shares need more gas than a
// vault's withdrawal is promised, so the plan deploys a FeeShares for it.
func (r *run) findShare(p *plan, recipient common.Address, bps uint16) (factory stake.Contract, address common.Address, err error) {
	if !r.registry.Second {
		address, err = r.registry.Share(r.ctx, recipient, bps)
		return r.registry.Distributor, address, err
	}
	shares, err := r.sharesCode()
	if err != nil {
		return factory, address, err
	}
	code, err := r.initCode("FeeShareV3")
	if err != nil {
		return factory, address, err
	}
	factory = stake.Contract{L1: r.l1, Address: shares.Address()}
	return factory, r.registry.HoldingShare(factory.Address, code, recipient, bps), r.create(p, "the list of fee shares", shares)
}

func (r *run) sharesCode() (initcode.Code, error) {
	code, err := r.initCode("FeeShares")
	return code.With(common.LeftPadBytes(r.registry.Distributor.Address[:], common.HashLength)), err
}

// parsePercent returns hundredths of a percent.
func parsePercent(text string) (uint16, bool) {
	m := percentForm.FindStringSubmatch(input.Unquote(text))
	if m == nil {
		return 0, false
	}
	percent, _ := new(big.Rat).SetString(m[1])
	bps := percent.Mul(percent, big.NewRat(100, 1)).Num().Int64()
	return uint16(bps), bps <= 10_000
}
