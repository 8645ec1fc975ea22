package stake

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/lmittmann/w3"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
)

var (
	funcVerifier      = w3.MustNewFunc("VERIFIER()", "address")
	funcDistributor   = w3.MustNewFunc("DISTRIBUTOR()", "address")
	funcTerms         = w3.MustNewFunc("terms()", "uint128,uint32,uint32,uint32,uint32")
	funcOwner         = w3.MustNewFunc("owner()", "address")
	funcIsOpen        = w3.MustNewFunc("isOpen()", "bool")
	funcSystemConfigs = w3.MustNewFunc("systemConfigs(uint64)", "address")
	funcL2ChainID     = w3.MustNewFunc("l2ChainId()", "uint256")
	funcEpoch         = w3.MustNewFunc("epoch()", "uint64")
	funcSigners       = w3.MustNewFunc("signers()", "bytes32")
	funcShareOf       = w3.MustNewFunc("shareOf(address,uint16)", "address")
	funcDistributedAt = w3.MustNewFunc("distributedAt()", "uint64")
)

// Terms are fixed when a registry is deployed. OperatorRegistry.sol explains them. Times are in seconds.
type Terms struct {
	BondPerPower   *hexutil.Big `json:"bondPerPower"`
	MaxPower       uint32       `json:"maxPower"`
	UnbondingDelay uint32       `json:"unbondingDelay"`
	ExitTimeout    uint32       `json:"exitTimeout"`
	PayPeriod      uint32       `json:"payPeriod"`
}

// FullBond returns the bond above which power grows no more.
func (t Terms) FullBond() *big.Int {
	return new(big.Int).Mul(t.BondPerPower.ToInt(), big.NewInt(int64(t.MaxPower)))
}

// Registry is an OperatorRegistry, with what never changes in it.
type Registry struct {
	Contract
	Set         common.Hash
	Verifier    Contract
	Distributor Contract
	Terms       Terms
	// Second says that it is an OperatorRegistryV2.
	Second bool
}

// Open reads a registry. Error: ErrNoContract.
func Open(ctx context.Context, l1 Caller, address common.Address) (*Registry, error) {
	r := &Registry{Contract: Contract{L1: l1, Address: address}, Verifier: Contract{L1: l1}, Distributor: Contract{L1: l1}}
	t := &r.Terms
	t.BondPerPower = new(hexutil.Big)
	answer, err := r.readRaw(ctx, funcTerms, nil, t.BondPerPower.ToInt(), &t.MaxPower, &t.UnbondingDelay, &t.ExitTimeout, &t.PayPeriod)
	r.Second = isSecond(answer)
	if err == nil {
		r.Set, err = r.SetID(ctx)
	}
	if err == nil {
		err = r.read(ctx, funcVerifier, nil, &r.Verifier.Address)
	}
	if err == nil {
		err = r.read(ctx, funcDistributor, nil, &r.Distributor.Address)
	}
	return r, err
}

// isSecond reads the answer of terms(), which a second registry follows with its version.
func isSecond(terms []byte) bool { return len(terms) > len(funcTerms.Returns)*common.HashLength }

// Owner returns the owner of a registry or of a SystemConfig.
func (c Contract) Owner(ctx context.Context) (owner common.Address, err error) {
	err = c.read(ctx, funcOwner, nil, &owner)
	return owner, err
}

// L2ChainID returns the chain of a SystemConfig.
func (c Contract) L2ChainID(ctx context.Context) (*big.Int, error) {
	id := new(big.Int)
	return id, c.read(ctx, funcL2ChainID, nil, id)
}

// IsOpen says whether anybody may join.
func (r *Registry) IsOpen(ctx context.Context) (open bool, err error) {
	err = r.read(ctx, funcIsOpen, nil, &open)
	return open, err
}

// SystemConfig returns zero for a chain that is not listed.
func (r *Registry) SystemConfig(ctx context.Context, chain uint64) (config common.Address, err error) {
	err = r.read(ctx, funcSystemConfigs, []any{chain}, &config)
	return config, err
}

// NextDistribution returns the earliest slot whose certificate can distribute the pot. In a second registry that is
// the largest source's, and zero without any.
func (r *Registry) NextDistribution(ctx context.Context) (time.Time, error) {
	if r.Second {
		sources, err := r.Sources(ctx)
		if len(sources) == 0 {
			return time.Time{}, err
		}
		return sources[0].Due, nil
	}
	var last uint64
	err := r.Distributor.read(ctx, funcDistributedAt, nil, &last)
	return time.Unix(int64(last)+int64(r.Terms.PayPeriod), 0), err
}

// Share returns the address of the share that the distributor's CreateShare makes.
func (r *Registry) Share(ctx context.Context, recipient common.Address, bps uint16) (share common.Address, err error) {
	err = r.Distributor.read(ctx, funcShareOf, []any{recipient, bps}, &share)
	return share, err
}

// Trust returns the signers that the registry's verifier believes.
func (r *Registry) Trust(ctx context.Context) (client.Trust, error) {
	t := client.Trust{Set: r.Set}
	if err := r.Verifier.read(ctx, funcEpoch, nil, (*uint64)(&t.Epoch)); err != nil {
		return t, err
	}
	err := r.Verifier.read(ctx, funcSigners, nil, &t.Signers)
	return t, err
}

// Certifier is an operator's RPC. *client.Client implements it.
type Certifier interface {
	WaitCertificate(context.Context, client.CertificateArgs) (*client.Certified, error)
}

// HandOvers returns what the verifier lacks before it accepts a certificate. Error: client.ErrUnproven.
func (r *Registry) HandOvers(ctx context.Context, operator Certifier, c *client.Certificate) ([]client.Certificate, error) {
	trust, err := r.Trust(ctx)
	if err != nil {
		return nil, err
	}
	var missing []client.Certificate
	for trust.Epoch < c.Signers.Epoch {
		answer, err := operator.WaitCertificate(ctx, client.CertificateArgs{Since: new(trust.Epoch)})
		if err != nil {
			return nil, fmt.Errorf("hand-overs since epoch %d: %w", trust.Epoch, err)
		}
		if len(answer.HandOvers) == 0 {
			return nil, errors.New("the operator has no hand-overs: ask another one")
		}
		page := answer.HandOvers[:min(uint64(len(answer.HandOvers)), uint64(c.Signers.Epoch-trust.Epoch))]
		if trust, err = trust.Follow(page); err != nil {
			return nil, err
		}
		missing = append(missing, page...)
	}
	return missing, trust.Check(c)
}
