package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file has what the Superchain Registry changed between optimism's release and 17 December 2026 (commit f03068f7), but
// for a new internal devnet. A correction that a later release has makes `make upstream` fail until it is deleted.

// removed are Lyra, and two devnets.
var removed = []uint64{957, 420130019, 420130020}

// gameFactories are the ones that OP and Unichain share.
var gameFactories = map[uint64]string{
	10:       "0xEAB7DE19B50083C1a7b95e01fF19Ace614C83536",
	130:      "0xEAB7DE19B50083C1a7b95e01fF19Ace614C83536",
	11155420: "0x284272472e1340B69e51C118a264Da686205C43D",
	1301:     "0x284272472e1340B69e51C118a264Da686205C43D",
}

// newChains are by network. They have only what nodes and the services of fault proofs read.
func newChains() map[string]*chain {
	mainnet := whitechain(1875, 0, "0x681FCc4272c14f70203Ea655B1EAF9A20557a473")
	mainnet.Name, mainnet.BatchInbox = "Whitechain", "0x00AAa63A0Af768749A569DfdA5FEad3438091ba1"
	mainnet.Genesis.Time = 1792983863
	mainnet.Genesis.L1 = blockID{"0x9e975f39d0588309514bfcc7c45708a959fb91114a00cc3b5d1de18e42ea96ec", 26274053}
	mainnet.Genesis.L2 = blockID{"0x060f646fa8dc5962e7a96434c01c7c1c17f610d41dbcf91c8b55c0ca6e14d529", 50961390}
	mainnet.Addresses = map[string]*string{
		"OptimismPortalProxy": new("0x0665f74e013b7FCcfDa6dAF8951bAf3C982a3864"),
		"SystemConfigProxy":   new("0x1D761826ad3098D10f6dDfbd143957Aaf2b6e50C"),
		gameFactoryKey:        new("0x1De4f415Dc5bF6e458Cf32d13452c24A35Ec90e3"),
	}

	sepolia := whitechain(1874, 1795176000, "0x7D451299Ab21Bfa7132c690b91D749756ec1Dbb7")
	sepolia.Name, sepolia.BatchInbox = "Whitechain Sepolia", "0x00be0E81141C6Fb68542d5F4B29900c42AD8d43e"
	sepolia.Genesis.Time = 1781596368
	sepolia.Genesis.L1 = blockID{"0x6a6d405dd0870380b008eb3eb5a7408c6062acf3038395dd1d20815af1ef6f5b", 11071328}
	sepolia.Genesis.L2 = blockID{"0xb92575f4a11271b5fe065eb8289be17906302e1c23218c5a67c2871a99e6f0d5", 0}
	sepolia.Addresses = map[string]*string{
		"OptimismPortalProxy": new("0xFF9b597b0781457ae6aa7256Ca5ed5839bF7D0C3"),
		"SystemConfigProxy":   new("0x9328Ea869949f33c57B7b680B6EdB58769e2181c"),
		gameFactoryKey:        new("0xfaa2fAA8912C069c01abc169c33713c79027c833"),
	}
	return map[string]*chain{"mainnet": mainnet, "sepolia": sepolia}
}

// whitechain has what both chains of that name have in common.
func whitechain(id, karst uint64, batcher string) *chain {
	forks := map[string]any{"karst_time": karst}
	for fork := range strings.FieldsSeq("canyon delta ecotone fjord granite holocene isthmus jovian") {
		forks[fork+"_time"] = 0
	}
	return &chain{
		file: "whitechain", ID: id, DataAvailability: "eth-da", BlockTime: 1, SeqWindowSize: 3600, MaxSequencerDrift: 600, Hardforks: forks,
		Optimism: baseFeeParams{Elasticity: 6, Denominator: 100, DenominatorCanyon: new(uint64(250))},
		Genesis: genesis{SystemConfig: map[string]any{
			"batcherAddress": batcher, "gasLimit": 40_000_000, "minBaseFee": 5_000_000_000,
			"scalar": "0x010000000000000000000000000000000000000000000000000c3c9d00000558",
		}},
	}
}

const gameFactoryKey = "DisputeGameFactoryProxy"

func correct(networks []*network) error {
	chains := map[uint64]*chain{}
	for _, n := range networks {
		for _, c := range n.Chains {
			chains[c.ID] = c
		}
	}
	var needless []uint64
	for _, id := range removed {
		if chains[id] == nil {
			needless = append(needless, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(gameFactories)) {
		c := chains[id]
		if c == nil || c.Addresses[gameFactoryKey] == nil || strings.EqualFold(*c.Addresses[gameFactoryKey], gameFactories[id]) {
			needless = append(needless, id)
			continue
		}
		c.Addresses[gameFactoryKey] = new(gameFactories[id])
	}
	for _, n := range networks {
		n.Chains = slices.DeleteFunc(n.Chains, func(c *chain) bool { return slices.Contains(removed, c.ID) })
		switch c := newChains()[n.Name]; {
		case c == nil:
		case chains[c.ID] != nil:
			needless = append(needless, c.ID)
		default:
			n.Chains = append(n.Chains, c)
		}
	}
	if len(needless) > 0 {
		return fmt.Errorf("optimism has caught up on the chains %v: delete their corrections", needless)
	}
	return nil
}
