package games

import (
	"context"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
)

// Untested names the chains' contracts whose versions differ from those that our tests deploy. Their functions may have
// other meanings, and opcm.migrate other arguments and requirements.
func Untested(ctx context.Context, l1 ethereum.ContractCaller, chains []Chain) (found []string, _ error) {
	r := &reader{ctx: ctx, l1: l1}
	var seen []common.Address
	compare := func(name string, at common.Address, tested string) {
		if at == (common.Address{}) || slices.Contains(seen, at) {
			return
		}
		seen = append(seen, at)
		version := "without a version"
		r.optional(func() { r.call(at, "version()", "string", nil, &version) })
		text := fmt.Sprintf("%s %.40s (tested: %s)", name, version, tested)
		if version != tested && !slices.Contains(found, text) {
			found = append(found, text)
		}
	}
	for _, c := range chains {
		config := c.Rollup.L1SystemConfigAddress
		var opcm common.Address
		r.optional(func() { opcm = r.address(config, "lastUsedOPCM()") })
		compare("OptimismPortal", c.Rollup.DepositContractAddress, "7.9.1")
		compare("SystemConfig", config, "4.4.0")
		compare("DisputeGameFactory", c.Factory, "1.6.1")
		compare("AnchorStateRegistry", c.Registry, "5.1.0")
		compare("OPCM", opcm, "11.0.0")
	}
	if r.err != nil {
		return nil, r.err
	}
	return found, nil
}
