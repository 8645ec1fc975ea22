package registry

import "github.com/ethereum/go-ethereum/params"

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
