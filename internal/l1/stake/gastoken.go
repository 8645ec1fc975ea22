package stake

import (
	"context"

	"github.com/lmittmann/w3"

	"github.com/ethereum-optimism/optimism/op-core/predeploys"
)

var funcIsCustomGasToken = w3.MustNewFunc("isCustomGasToken()", "bool")

// IsCustomGasToken asks a SystemConfig. One that lacks the function is older than custom gas tokens.
func (c Contract) IsCustomGasToken(ctx context.Context) (bool, error) {
	var custom bool
	has, err := c.answers(ctx, funcIsCustomGasToken, nil, &custom)
	return has && custom, err
}

// HasCustomGasToken asks a chain's client. Its L1Block has the same function as its SystemConfig.
func HasCustomGasToken(ctx context.Context, l2 Caller) (bool, error) {
	return Contract{L1: l2, Address: predeploys.L1BlockAddr}.IsCustomGasToken(ctx)
}
