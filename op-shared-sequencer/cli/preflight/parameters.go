package preflight

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// keptParameters finds those that the first operator's users would lose, or gain, at a hand-over although nobody has chosen that.
func (c *checker) keptParameters(cc *cli.Context, s *config.SharedSequencer) {
	if c.standby == nil || !c.standby.first {
		return
	}
	solo, err := config.SoloParams(cc)
	if err != nil {
		return // the error is among those of the configuration
	}
	now := parameterValues(solo)
	genesis := s.Agreement.Operators
	next := parameterValues(genesis.Params)
	if !genesis.Params.Agreed() { // flags go on applying, but version 1 has no synchronous calls
		next = maps.Clone(now)
		next[protocol.SyncChains] = ""
	}
	if c.opts.Online { // op-node has run since before these settings were written
		running, err := c.runningParameters(cc.Context, s)
		if err != nil {
			c.unchecked("the parameters of the op-node that runs (%s): compare the set's with the flags with which it was started", err)
		}
		maps.Copy(now, running)
	}
	all := maps.Clone(now)
	maps.Copy(all, next)
	delete(all, "version") // a new set begins at the newest
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if now[name] == next[name] || slices.Contains(genesis.Chosen, name) {
			continue
		}
		c.hindersSet("the hand-over would change %s from %s to %s, and nobody has asked for that: "+
			"make the genesis file again, from this node's card and with --param %[1]s=<the value that you want>",
			name, cmp.Or(now[name], "unset"), cmp.Or(next[name], "unset"))
	}
}

// setsParameters finds those that a set's users would lose, or gain, when one of its operators goes on alone.
func (c *checker) setsParameters(s *config.SharedSequencer) {
	set := c.agreedSet(s)
	if set == nil || !set.Params().Agreed() {
		return
	}
	agreed, alone := parameterValues(set.Params()), parameterValues(s.Params(protocol.Highest()))
	for _, name := range []string{protocol.SyncChains, "bundles.encrypted", "subblocks-per-slot", "refunds", "order", "bundles.order", "bundles.share"} {
		if agreed[name] != alone[name] {
			c.warn("the set has agreed on %s=%s, and alone this operator goes by its flags: set --shared-sequencer.%[1]s=%[2]s to keep that", name, agreed[name])
		}
	}
}

func parameterValues(p protocol.Params) map[string]string {
	return slices.Concat(p.Settings(), p.Ordering().Settings()).Map()
}

func (c *checker) runningParameters(ctx context.Context, s *config.SharedSequencer) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	node, err := dialOwnNode(ctx, s)
	if err != nil {
		return nil, err
	}
	defer node.Close()
	p, err := node.Protocol(ctx)
	if err != nil {
		return nil, err
	}
	return p.Parameters, nil
}

func dialOwnNode(ctx context.Context, s *config.SharedSequencer) (*client.Client, error) {
	return client.Dial(ctx, "http://"+net.JoinHostPort(reachable(s.RPC.ListenAddr), strconv.Itoa(s.RPC.ListenPort)))
}
