package registrycmd

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/l1/stake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/card"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/internal/funds"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// shown is the output of show --json.
type shown struct {
	Address     common.Address `json:"address"`
	Version     uint64         `json:"version"`
	Set         common.Hash    `json:"set"`
	Owner       common.Address `json:"owner"`
	Open        bool           `json:"open"`
	Terms       stake.Terms    `json:"terms"`
	Verifier    common.Address `json:"verifier"`
	Distributor common.Address `json:"distributor"`
	// Unverified says why the verifier's signers are not known to lead to those of --rpc.
	Unverified       string          `json:"unverified,omitempty"`
	NextDistribution time.Time       `json:"nextDistribution"`
	Chains           map[uint64]bool `json:"chains"` // whether each has opted in
	Funds            *client.Funds   `json:"funds"`
	Held             hexutil.Big     `json:"held"` // for the operators, at fee shares
}

func show(r *run) (err error) {
	if err := r.connect(); err != nil {
		return err
	}
	g := r.registry
	s := &shown{Address: g.Address, Version: 1, Set: g.Set, Terms: g.Terms, Verifier: g.Verifier.Address, Distributor: g.Distributor.Address}
	if g.Second {
		s.Version = protocol.RegistryV2
	}
	if s.Owner, err = g.Owner(r.ctx); err != nil {
		return err
	}
	if s.Open, err = g.IsOpen(r.ctx); err != nil {
		return err
	}
	if s.NextDistribution, err = g.NextDistribution(r.ctx); err != nil {
		return err
	}
	var roster stake.Roster
	if err := roster.Extend(r.ctx, g.Contract); err != nil {
		return err
	}
	s.Chains = roster.Chains
	members, err := r.verifiedMembers()
	if err != nil {
		s.Unverified = explain(err).Error()
	}
	if s.Funds, err = g.Funds(r.ctx, r.Now(), members, roster.Operators); err != nil {
		return err
	}
	for _, h := range r.holdings() {
		s.Held.ToInt().Add(s.Held.ToInt(), h.Shared)
	}
	return r.Print(r.c, s, s.write)
}

// verifiedMembers returns the set's operators, if the verifier would accept their newest certificate.
func (r *run) verifiedMembers() (members []stake.Listed, _ error) {
	newest, err := r.newestCertificate()
	if err != nil {
		return nil, err
	}
	if _, err := r.registry.HandOvers(r.nodeCtx, r.node, newest); err != nil {
		return nil, err
	}
	set, err := r.node.Operators(r.nodeCtx)
	if err != nil {
		return nil, err
	}
	for _, o := range set.Operators {
		members = append(members, stake.Listed{Address: o.Address, Name: o.Name})
	}
	return members, nil
}

func (s *shown) write(w io.Writer) error {
	var b strings.Builder
	line := func(label, format string, args ...any) {
		fmt.Fprintf(&b, "%-12s %s\n", label, fmt.Sprintf(format, args...))
	}
	t := s.Terms
	line("registry", "%s, for set %s", s.Address, s.Set)
	line("version", "the set adopts it with registry-version=%d", s.Version)
	line("owner", "%s; %s", s.Owner, map[bool]string{true: "anybody may join", false: "it decides who may join"}[s.Open])
	line("bond", "%s for each unit of power, up to power %d", input.FormatEther(t.BondPerPower.ToInt()), t.MaxPower)
	line("unbonding", "%s after a certified exit, or else %s after leaving", seconds(t.UnbondingDelay), seconds(t.ExitTimeout))
	if s.Unverified == "" {
		line("verifier", "%s follows the signers of --rpc", s.Verifier)
	} else {
		line("verifier", "%s is NOT known to follow the signers of --rpc: %s", s.Verifier, s.Unverified)
	}
	next := "after a payment"
	if !s.NextDistribution.IsZero() {
		next = "from " + stake.Date(s.NextDistribution)
	}
	line("distributor", "%s; every %s, next %s", s.Distributor, seconds(t.PayPeriod), next)
	line("pot", "%s", input.FormatEther(s.Funds.Pot.ToInt()))
	if s.Held.ToInt().Sign() > 0 {
		line("", "%s more at fee shares, which claim forwards", input.FormatEther(s.Held.ToInt()))
	}
	for _, chain := range slices.Sorted(maps.Keys(s.Chains)) {
		line("chain", "%d has opted %s", chain, map[bool]string{true: "in", false: "out"}[s.Chains[chain]])
	}
	b.WriteString("\n")
	funds.WriteAccounts(&b, s.Funds.Accounts)
	_, err := io.WriteString(w, b.String())
	return err
}

func seconds(n uint32) string {
	d := time.Duration(n) * time.Second
	if d > day && d%day == 0 {
		return fmt.Sprintf("%d days", d/day)
	}
	return d.String()
}

// Nodes returns those of the operators with an active bond, for a command with the flags registry, dir and timeout.
func Nodes(c *cli.Context) (nodes []string, _ error) {
	r := &run{c: c}
	defer r.close()
	if err := r.connect(); err != nil {
		return nil, err
	}
	var roster stake.Roster
	if err := roster.Extend(r.ctx, r.registry.Contract); err != nil {
		return nil, err
	}
	for _, o := range roster.Operators {
		a, err := r.registry.Account(r.ctx, o.Address)
		if err != nil {
			return nil, err
		}
		if a.Status == client.BondActive && card.IsPeer(o.Node) {
			nodes = append(nodes, o.Node)
		}
	}
	return nodes, nil
}
