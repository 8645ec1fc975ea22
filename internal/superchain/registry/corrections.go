package registry

import (
	"cmp"

	"github.com/ethereum/go-ethereum/params"

	"github.com/ethereum-optimism/optimism/op-core/superchain"
)

// correction is what a chain has scheduled since June 2026, the age of the registry in op-geth's module.
type correction struct {
	karst, lagoon uint64
	keepKarstGas  bool
	partner       string // the other chain of its dependency set
}

const (
	lagoonSepolia = 1796918401
	lagoonMainnet = 1799683201 // subject to governance
)

// corrections have Karst from the registry that kona embeds in optimism v1.19.6, and Lagoon from docs.optimism.io.
var corrections = map[uint64]correction{
	10:    {keepKarstGas: true, lagoon: lagoonMainnet, partner: "130"}, // OP
	130:   {keepKarstGas: true, lagoon: lagoonMainnet, partner: "10"},  // Unichain
	1868:  {keepKarstGas: true, lagoon: lagoonMainnet},                 // Soneium
	57073: {keepKarstGas: true, lagoon: lagoonMainnet},                 // Ink
	480:   {karst: 1789992000},                                         // World Chain

	11155420:  {keepKarstGas: true, lagoon: lagoonSepolia, partner: "1301"},     // OP
	1301:      {keepKarstGas: true, lagoon: lagoonSepolia, partner: "11155420"}, // Unichain
	1946:      {keepKarstGas: true, lagoon: lagoonSepolia},                      // Soneium
	763373:    {keepKarstGas: true, lagoon: lagoonSepolia},                      // Ink
	919:       {keepKarstGas: true},                                             // Mode
	1740:      {keepKarstGas: true},                                             // Metal
	4202:      {keepKarstGas: true},                                             // Lisk
	999999999: {keepKarstGas: true},                                             // Zora
	4801:      {karst: 1788868800},                                              // World Chain
}

// corrected only adds to a chain, so that a newer upstream's own values win.
func corrected(c superchain.ChainConfig) *superchain.ChainConfig {
	fix, h := corrections[c.ChainID], &c.Hardforks
	h.KeepKarstUpgradeGas = h.KeepKarstUpgradeGas || fix.keepKarstGas
	if fix.karst != 0 {
		h.KarstTime = cmp.Or(h.KarstTime, &fix.karst)
	}
	if fix.lagoon != 0 && h.LagoonTime == nil {
		h.LagoonTime = &fix.lagoon
		if fix.partner != "" {
			c.Interop = &superchain.Interop{Dependencies: map[string]superchain.Dependency{fix.partner: {}}}
		}
	}
	return &c
}

// amsterdam has its times by L1's chain ID, from go-ethereum v1.17.12. Blobs keep BPO2's prices.
var amsterdam = map[string]uint64{
	params.MainnetChainConfig.ChainID.String(): 1800974423,
	params.HoodiChainConfig.ChainID.String():   1797361944,
	params.SepoliaChainConfig.ChainID.String(): 1791294816,
}

// CorrectedL1 adds what an L1 has scheduled since op-geth's module, to a copy. The config's own values win.
func CorrectedL1(c *params.ChainConfig) *params.ChainConfig {
	at, known := amsterdam[c.ChainID.String()]
	if !known || c.AmsterdamTime != nil {
		return c
	}
	newer := *c
	newer.AmsterdamTime = &at
	return &newer
}
