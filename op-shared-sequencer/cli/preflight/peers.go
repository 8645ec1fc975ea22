package preflight

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/version"
)

// peer is another operator, with what it has announced.
type peer struct {
	name string
	protocol.Announcement
}

// peers compares the configuration with the set's parameters and, online, with what the other operators run. Its findings are warnings: either side may be
// the one that is wrong.
func (c *checker) peers(ctx context.Context, cfg *config.Config) {
	s := &cfg.SharedSequencer
	own, err := cfg.Settings(time.Now())
	if err != nil {
		c.wrong("%s", err)
		return
	}
	others, inForce := c.askPeers(ctx, s)
	var caveat string
	if len(inForce) == 0 {
		inForce = s.Agreement.Operators.Params.InForce()
		caveat = " (by the genesis file, which does not show amendments)"
	}
	for _, flag := range s.Overridden(inForce) {
		c.warn("%s%s", flag, caveat)
	}
	list, _ := inForce.Get(protocol.SyncChains)
	optedIn := protocol.Params{SyncChains: list}.Synchronous()
	for _, why := range s.SyncObstacles(optedIn) {
		c.warn("the set has agreed on %s=%s%s: %s", protocol.SyncChains, list, caveat, why)
	}
	c.callsBetweenSets(optedIn)
	c.routers(ctx, s, optedIn)
	c.gasTokens(ctx, s, inForce)
	expected := own.Expected(inForce)
	for _, d := range own.Differing(expected) {
		agreed, _ := expected.Get(d.Name)
		c.warn("%s is %s here, and the set has agreed on %s%s", d.Name, d.Value, agreed, caveat)
	}
	for _, p := range others {
		c.compare(&p, expected)
	}
	if c.standby != nil && c.opts.Online {
		c.beforeHandover(ctx, cfg, expected)
	}
}

func (c *checker) compare(p *peer, expected protocol.Settings) {
	differing := p.Settings.Differing(expected)
	for _, d := range differing {
		own, _ := expected.Get(d.Name)
		c.hindersSet("operator %s has %s=%s, expected %s: all operators need the same, or they refuse each other's subblocks", p.name, d.Name, d.Value, own)
	}
	switch runs := overview.Release(p.Program, p.Newest); {
	case p.Newest != protocol.Highest():
		c.warn("operator %s runs %s, this is %s", p.name, runs, overview.Release(version.String(), protocol.Highest()))
	case len(differing) == 0:
		c.fine("operator %s runs %s with the same settings", p.name, runs)
	}
}

// askPeers returns the other operators, and the parameters in force if they can be told.
func (c *checker) askPeers(ctx context.Context, s *config.SharedSequencer) ([]peer, protocol.Settings) {
	if !c.opts.Online || c.standby != nil {
		return nil, nil
	}
	if others, inForce, runs := c.askOwnNode(ctx, s); runs {
		return others, inForce
	}
	others := c.survey(ctx, s)
	said := map[string]int{}
	for _, p := range others {
		text := p.InForce.String()
		said[text]++
		if 2*said[text] > len(others) {
			return others, p.InForce
		}
	}
	return others, nil
}

// reachable is where this machine reaches one of its listeners.
func reachable(host string) string {
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		return "localhost"
	}
	return host
}

// askOwnNode asks this operator's op-node, if that runs. Its peers would not accept a second connection in its name.
func (c *checker) askOwnNode(ctx context.Context, s *config.SharedSequencer) (others []peer, inForce protocol.Settings, runs bool) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	node, err := dialOwnNode(ctx, s)
	if err != nil {
		return nil, nil, false
	}
	defer node.Close()
	status, err := node.Status(ctx)
	if err != nil || status.Agreement == nil {
		return nil, nil, false
	}
	p, err := node.Protocol(ctx)
	if client.TooOld(err) {
		err = errors.New("the op-node that runs here is of an earlier release")
	}
	if err != nil {
		c.warn("the settings are not compared with the other operators': %s", err)
		return nil, nil, true
	}
	if uint64(p.Version) >= protocol.V2 {
		inForce = protocol.SettingsOf(p.Parameters)
	}
	for _, o := range p.Operators {
		if o.Address == status.Agreement.Operator {
			continue
		}
		a := protocol.Announcement{Newest: uint64(o.Newest), Program: o.Program}
		if a.Newest >= protocol.V2 { // an earlier release announces no settings
			settings := protocol.SettingsOf(p.Settings).Expected(inForce).Map()
			for _, d := range o.Differences {
				settings[d.Setting] = d.Value
			}
			a.Settings = protocol.SettingsOf(settings)
		}
		others = append(others, peer{o.Name, a})
	}
	return others, inForce, true
}

// survey asks the peers themselves.
func (c *checker) survey(ctx context.Context, s *config.SharedSequencer) (others []peer) {
	addresses, err := s.Agreement.AllPeers()
	if err != nil {
		return nil // the error is among those of the configuration
	}
	if s.Agreement.Lists(cometbft.SentryPrefix) {
		c.unchecked("the other operators' settings, which sentries pass on only to a node that runs: check again once op-node does")
		return nil
	}
	genesis := s.Agreement.Operators
	answers, err := cometbft.Survey(ctx, cometbft.FetchConfig{Genesis: genesis, Peers: addresses, Patience: c.opts.Timeout}, config.ConsensusDir(s.DataDir))
	if err != nil {
		c.warn("the settings are not compared with the other operators': %s", err)
	}
	founders := operators.NewSet(genesis)
	for _, a := range answers {
		if a.Err != nil {
			c.warn("the settings are not compared with peer %s: %s", a.Peer, a.Err)
			continue
		}
		name := a.Operator.Hex()
		if o, ok := founders.Operator(a.Operator); ok {
			name = o.Name
		}
		others = append(others, peer{name, a.Announcement})
	}
	return others
}
