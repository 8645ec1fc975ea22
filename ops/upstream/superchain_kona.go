package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
)

// konaRegistry has the Superchain Registry at the commit that optimism's release pins, as kona embeds it.
const konaRegistry = "rust/kona/crates/protocol/registry/etc"

// unsupported are the chains that upstream leaves out of op-node and op-geth too: Boba, its testnet, and Celo.
var unsupported = []uint64{288, 28882, 42220}

// These types are read from kona's JSON, and written as the registry's TOML. Null and absent values are left out.
type (
	network struct {
		Name   string
		Config struct {
			Name             string         `toml:"name"`
			SuperchainConfig *string        `json:"superchain_config_addr" toml:"superchain_config_addr"`
			ContractsManager *string        `json:"op_contracts_manager_proxy_addr" toml:"op_contracts_manager_addr"`
			Hardforks        map[string]any `toml:"hardforks"`
			L1               map[string]any `toml:"l1"`
		}
		Chains []*chain
	}

	chain struct {
		file string // its name in the registry, and in --network

		Name              string             `toml:"name"`
		PublicRPC         string             `toml:"public_rpc"`
		SequencerRPC      string             `toml:"sequencer_rpc"`
		Explorer          string             `toml:"explorer"`
		Governed          bool               `json:"GovernedByOptimism" toml:"governed_by_optimism"`
		SuperchainTime    *uint64            `toml:"superchain_time"`
		DataAvailability  string             `json:"DataAvailabilityType" toml:"data_availability_type"`
		ID                uint64             `json:"l2_chain_id" toml:"chain_id"`
		BatchInbox        string             `json:"batch_inbox_address" toml:"batch_inbox_addr"`
		BlockTime         uint64             `json:"block_time" toml:"block_time"`
		SeqWindowSize     uint64             `json:"seq_window_size" toml:"seq_window_size"`
		MaxSequencerDrift uint64             `json:"max_sequencer_drift" toml:"max_sequencer_drift"`
		GasPayingToken    *string            `toml:"gas_paying_token"`
		Hardforks         map[string]any     `json:"hardfork_configuration" toml:"hardforks"`
		Interop           map[string]any     `toml:"interop"`
		Optimism          baseFeeParams      `toml:"optimism"`
		AltDA             *altDA             `json:"alt_da" toml:"alt_da"`
		Genesis           genesis            `toml:"genesis"`
		Roles             map[string]*string `toml:"roles"`
		Addresses         map[string]*string `toml:"addresses"`
	}

	baseFeeParams struct {
		Elasticity        uint64  `json:"eip1559Elasticity" toml:"eip1559_elasticity"`
		Denominator       uint64  `json:"eip1559Denominator" toml:"eip1559_denominator"`
		DenominatorCanyon *uint64 `json:"eip1559DenominatorCanyon" toml:"eip1559_denominator_canyon"`
	}

	altDA struct {
		Challenge       string `json:"da_challenge_address" toml:"da_challenge_contract_address"`
		ChallengeWindow uint64 `json:"da_challenge_window" toml:"da_challenge_window"`
		ResolveWindow   uint64 `json:"da_resolve_window" toml:"da_resolve_window"`
		CommitmentType  string `json:"da_commitment_type" toml:"da_commitment_type"`
	}

	genesis struct {
		Time         uint64         `json:"l2_time" toml:"l2_time"`
		L1           blockID        `toml:"l1"`
		L2           blockID        `toml:"l2"`
		SystemConfig map[string]any `json:"system_config" toml:"system_config"`
	}

	blockID struct {
		Hash   string `toml:"hash"`
		Number uint64 `toml:"number"`
	}
)

func readKonaRegistry(module string) ([]*network, error) {
	var configs struct{ Superchains []*network }
	var list []map[string]any
	for name, into := range map[string]any{"configs.json": &configs, "chainList.json": &list} {
		text, err := os.ReadFile(filepath.Join(module, filepath.FromSlash(konaRegistry), name))
		if err != nil {
			return nil, err
		}
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		decoder.DisallowUnknownFields() // a new setting may decide what a chain's blocks are
		if err := decoder.Decode(into); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	identifiers := map[string]string{}
	for _, entry := range list {
		identifiers[fmt.Sprint(entry["chainId"])] = fmt.Sprint(entry["identifier"])
	}
	for _, n := range configs.Superchains {
		n.Chains = slices.DeleteFunc(n.Chains, func(c *chain) bool { return slices.Contains(unsupported, c.ID) })
		for _, c := range n.Chains {
			identifier, listed := identifiers[fmt.Sprint(c.ID)]
			if !listed {
				return nil, fmt.Errorf("chainList.json lacks chain %d", c.ID)
			}
			c.file = path.Base(identifier)
			c.Genesis.SystemConfig["batcherAddress"] = c.Genesis.SystemConfig["batcherAddr"]
			delete(c.Genesis.SystemConfig, "batcherAddr")
		}
	}
	return configs.Superchains, nil
}
