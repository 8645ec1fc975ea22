package commands

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/urfave/cli/v2"

	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/endpoints"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/proofs/games"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/upgrades"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/program"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
)

var (
	proofsL1Flag = &cli.StringFlag{Name: "l1", Usage: "URL of L1's RPC.", EnvVars: envVars("l1")}
	jointSetFlag = &cli.PathFlag{Name: "dependency-set", Usage: "File with the chains' joint dependency set. The node must have only these chains, or run with this set.", TakesFile: true}
	prestateFlag = &cli.StringFlag{Name: "prestate", Usage: "Absolute prestate of a kona that has the chains' joint dependency set and Lagoon's time. The portals then respect permissionless games. With none, they respect permissioned ones."}
	gameBondFlag = &cli.StringFlag{Name: "bond", Usage: "Ether that opens a permissionless game.", Value: "0.08"}
	proposerFlag = &cli.StringFlag{Name: "proposer", Usage: "Address that may open permissioned games, which are the guardian's fallback."}
)

func (a *app) faultProofsCommand() *cli.Command {
	return &cli.Command{
		Name: "fault-proofs", Usage: "connect the chains' dispute games on L1 to this node",
		Subcommands: []*cli.Command{
			{
				Name: "flags", Usage: "print the factory, game types and URL that op-proposer, op-challenger or op-dispute-mon needs", ArgsUsage: "<program> <chain ID>",
				Description: "The URL begins with --node-rpc, so give that as the program reaches it.",
				Flags:       flagSet(callRPCFlag, proofsL1Flag, timeoutFlag, jsonFlag), Action: a.printGameFlags,
			},
			{
				Name: "migration", Usage: "print the call of opcm.migrate that gives the node's chains one factory and one lockbox",
				Description: "It sends nothing. It prints the call only if L1 has simulated it with success, and never for chains for which it has run before.",
				Flags:       flagSet(jointSetFlag, prestateFlag, gameBondFlag, proposerFlag, callRPCFlag, proofsL1Flag, timeoutFlag), Action: a.printMigration,
			},
		},
	}
}

// hostedChains are those of a running node that have joint super roots, with their contracts.
type hostedChains struct {
	node, l1 upgrades.Endpoint
	route    string // of the super roots, below node
	status   eth.SuperNodeSyncStatusResponse
	chains   []games.Chain
}

func (h *hostedChains) nodeOf(chain any) upgrades.Endpoint {
	return upgrades.Endpoint{URL: fmt.Sprint(h.node.URL, "/", chain)}
}

// findSet prefers the node's root, which earlier releases serve too.
func (h *hostedChains) findSet(ctx context.Context, chain uint64) error {
	atRoot := h.node.Call(ctx, &h.status, "supernode_syncStatus")
	if atRoot == nil && slices.Contains(h.status.ChainIDs, eth.ChainIDFromUInt64(chain)) {
		return nil
	}
	h.route = games.SetRoute(chain)
	switch err := h.superRoots().Call(ctx, &h.status, "supernode_syncStatus"); {
	case err == nil:
		return nil
	case atRoot == nil:
		return usageError("the node has no chain %d at its root, nor at %s: %w", chain, h.route, err)
	default:
		return program.Exit(ExitUnreachable, fmt.Errorf("--%s: %w: expected the RPC of our running op-node with chain %d, without a chain ID", callRPCFlag.Name, err, chain))
	}
}

func (h *hostedChains) superRoots() upgrades.Endpoint {
	return upgrades.Endpoint{URL: h.node.URL + h.route}
}

// routeOf is the path of a factory's roots.
func (h *hostedChains) routeOf(factory *games.Factory) (string, error) {
	var joint []uint64
	for _, chain := range h.chains {
		joint = append(joint, chain.ID)
	}
	route, err := factory.Route(joint)
	if route == games.SetRoute(joint[0]) && h.route == "" {
		return "", nil
	}
	return route, err
}

// readHosted reads the dependency set of a chain.
func readHosted(ctx context.Context, c *cli.Context, member uint64) (*hostedChains, error) {
	if c.String(proofsL1Flag.Name) == "" {
		return nil, usageError("--%s: missing: expected the URL of L1's RPC, or --dir", proofsL1Flag.Name)
	}
	h := &hostedChains{
		node: upgrades.Endpoint{URL: strings.TrimRight(c.String(callRPCFlag.Name), "/")},
		l1:   upgrades.Endpoint{URL: endpoints.Best(ctx, c.String(proofsL1Flag.Name))},
	}
	if err := h.findSet(ctx, member); err != nil {
		return nil, err
	}
	for _, id := range h.status.ChainIDs {
		cfg := new(rollup.Config)
		if err := h.nodeOf(id).Call(ctx, cfg, "optimism_rollupConfig"); err != nil {
			return nil, fmt.Errorf("chain %s: %w", id, err)
		}
		chain, err := games.ReadChain(ctx, h.l1, cfg)
		if err != nil {
			return nil, fmt.Errorf("chain %s: %w: check that --%s is this chain's L1", id, err, proofsL1Flag.Name)
		}
		h.chains = append(h.chains, chain)
	}
	return h, nil
}

func (a *app) printGameFlags(c *cli.Context) error {
	programs := []string{games.Proposer, games.Challenger, games.Monitor}
	id, err := input.ParseNumber(c.Args().Get(1))
	if err != nil || c.NArg() != 2 || !slices.Contains(programs, c.Args().First()) {
		return usageError("expected all flags first, then one of %s, and a chain ID", strings.Join(programs, ", "))
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(timeoutFlag.Name))
	defer cancel()
	h, err := readHosted(ctx, c, id)
	if err != nil {
		return err
	}
	groups := games.ByFactory(h.chains)
	i := slices.IndexFunc(groups, func(group []games.Chain) bool {
		return slices.ContainsFunc(group, func(chain games.Chain) bool { return chain.ID == id })
	})
	if i < 0 {
		return usageError("the node has no chain %d, only %s", id, games.Names(h.chains))
	}
	factory, err := games.ReadFactory(ctx, h.l1, groups[i])
	if err != nil {
		return err
	}
	route, err := h.routeOf(factory)
	if err != nil {
		return err
	}
	if err := a.compareAnchor(ctx, factory, upgrades.Endpoint{URL: h.node.URL + route}); err != nil {
		return err
	}
	a.warnOfVersions(ctx, h.l1, factory.Chains)
	if !factory.Known() {
		fmt.Fprintf(a.Err, "warning: the portal respects games of type %d, which this release does not know: the flags are those for games about output roots, so compare them with the manual of that type\n", factory.Type)
	}
	flags, err := factory.Flags(ctx, h.l1, c.Args().First(), h.node.URL+route)
	if err != nil {
		return err
	}
	if c.Args().First() == games.Proposer && !factory.Proposable() {
		fmt.Fprintf(a.Err, "warning: from v1.18 on, op-proposer refuses games of type %d: keep the chain's present proposer until its contracts are upgraded\n", factory.Type)
	}
	return a.Print(c, flags, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, strings.Join(flags, " "))
		return err
	})
}

// warnOfVersions names contracts for which the output may be wrong.
func (a *app) warnOfVersions(ctx context.Context, l1 upgrades.Endpoint, chains []games.Chain) {
	switch untested, err := games.Untested(ctx, l1, chains); {
	case err != nil:
		fmt.Fprintf(a.Err, "warning: the versions of the contracts are not checked (%s): run the command again\n", err)
	case len(untested) > 0:
		fmt.Fprintf(a.Err, "warning: this release has not been tested with %s: try its output on a testnet with the same contracts first\n", strings.Join(untested, ", "))
	}
}

// compareAnchor finds a factory that has chains which the node lacks. Proposals from its URL would lose.
func (a *app) compareAnchor(ctx context.Context, factory *games.Factory, node upgrades.Endpoint) error {
	if !factory.Anchored() {
		return nil
	}
	switch root, err := factory.RootAt(ctx, node.Call); {
	case err != nil:
		fmt.Fprintf(a.Err, "warning: the node does not give the factory's anchor (%s): see op-shared-sequencer status before you rely on it\n", err)
	case root != factory.Anchor:
		return fmt.Errorf("the anchor of the factory %s is %s, and the node has %s for %s: expected a node with all the chains of that factory", factory.Address, factory.Anchor, root, games.Names(factory.Chains))
	}
	return nil
}

// migrationCall is what the chains' owner sends.
type migrationCall struct {
	From      common.Address `json:"from"`
	To        common.Address `json:"to"`
	Operation string         `json:"operation"`
	Data      hexutil.Bytes  `json:"data"`
	// The rest repeats what Data has, for those who review it. They can decode Data with Function.
	Function   string         `json:"function"`
	Chains     []eth.ChainID  `json:"chains"`
	Anchor     common.Hash    `json:"anchor"`
	AnchorTime uint64         `json:"anchorTimestamp"`
	Respected  uint32         `json:"respectedGameType"`
	Proposer   common.Address `json:"proposer"`
	// Prestate and Bond are absent if there are only permissioned games.
	Prestate common.Hash `json:"prestate,omitzero"`
	Bond     string      `json:"bondWei,omitempty"`
}

func (a *app) printMigration(c *cli.Context) error {
	shared, err := sharedGames(c)
	if err != nil {
		return err
	}
	set, err := readJointSet(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context, c.Duration(timeoutFlag.Name))
	defer cancel()
	h, err := readHosted(ctx, c, set.Chains()[0].ToBig().Uint64())
	if err != nil {
		return err
	}
	if err := h.isWholeSet(set); err != nil {
		return err
	}
	a.warnOfVersions(ctx, h.l1, h.chains)
	if err := games.CheckMigration(ctx, h.l1, h.chains); err != nil { // nobody should wait for an anchor in vain
		return err
	}
	shared.At = h.status.FinalizedTimestamp
	var anchor eth.SuperRootAtTimestampResponse
	err = h.superRoots().Call(ctx, &anchor, "superroot_atTimestamp", hexutil.Uint64(shared.At))
	if err == nil && anchor.Data == nil {
		err = errors.New("it has none")
	}
	if err != nil {
		return fmt.Errorf("the node's finalized super root, at %d, is needed as the anchor: %w: wait until it has finalized blocks of all chains", shared.At, err)
	}
	shared.Anchor = common.Hash(anchor.Data.SuperRoot)
	plan, err := games.PlanMigration(ctx, h.l1, h.chains, shared)
	if err != nil {
		return err
	}
	call := migrationCall{
		From: plan.Owner, To: plan.OPCM, Operation: "delegatecall", Data: plan.Data, Function: games.MigrateSignature(), Chains: h.status.ChainIDs,
		Anchor: shared.Anchor, AnchorTime: shared.At, Respected: uint32(shared.Respected()), Proposer: shared.Proposer, Prestate: shared.Prestate,
	}
	if shared.Bond != nil {
		call.Bond = shared.Bond.String()
	}
	return a.PrintJSON(call)
}

// isWholeSet guards the one call that there is: no chain can be added or taken out later.
func (h *hostedChains) isWholeSet(set depset.DependencySet) error {
	members := slices.SortedFunc(slices.Values(set.Chains()), eth.ChainID.Cmp)
	if !slices.Equal(members, h.status.ChainIDs) {
		return fmt.Errorf("the dependency set has the chains %v, and the node's super roots have %v: expected the same, since opcm.migrate runs only once. Start op-node with that set and all its chains", members, h.status.ChainIDs)
	}
	if len(members) < 2 {
		return errors.New("a chain that is alone in its dependency set has nobody to share its contracts with")
	}
	return nil
}

func readJointSet(c *cli.Context) (depset.DependencySet, error) {
	if err := requirePaths(c, jointSetFlag); err != nil {
		return nil, err
	}
	const maxFile = 1 << 20
	set := new(depset.StaticConfigDependencySet)
	data, err := input.File(c.Path(jointSetFlag.Name), maxFile)
	if err == nil {
		err = json.Unmarshal(data, set)
	}
	if err == nil && len(set.Chains()) == 0 {
		err = errors.New("it has no chains")
	}
	if err != nil {
		return nil, usageError("--%s: %w: expected the file that op-node takes", jointSetFlag.Name, err)
	}
	return set, nil
}

func sharedGames(c *cli.Context) (shared games.Shared, err error) {
	if err := program.OnlyFlags(c); err != nil {
		return shared, err
	}
	if shared.Proposer, err = input.ParseAddress(c.String(proposerFlag.Name)); err != nil || shared.Proposer == (common.Address{}) {
		return shared, usageError("--%s: %q: expected the address of op-proposer's key", proposerFlag.Name, c.String(proposerFlag.Name))
	}
	prestate := strings.TrimSpace(c.String(prestateFlag.Name))
	if prestate == "none" {
		return shared, nil
	}
	if shared.Prestate.UnmarshalText([]byte(prestate)) != nil || shared.Prestate == (common.Hash{}) {
		return shared, usageError("--%s: %q: expected 0x and 64 hex digits, or none for chains with only permissioned games", prestateFlag.Name, prestate)
	}
	if shared.Bond, err = input.ParseEther(c.String(gameBondFlag.Name)); err != nil || shared.Bond.Sign() == 0 {
		return shared, usageError("--%s: %q: expected an amount of ether above 0, such as %s", gameBondFlag.Name, c.String(gameBondFlag.Name), gameBondFlag.Value)
	}
	return shared, nil
}
