package preflight

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

func init() {
	maps.Copy(table, map[string]func(*setup){
		"warning: chain 10 has a custom gas token, and auctions": func(s *setup) { s.gasToken(1).agreeOn(auctions) },
		"warning: chain 10 has a custom gas token, and refunds": func(s *setup) {
			s.gasToken(1).agreeOn(func(g *operators.Genesis) { g.Params.Refunds = protocol.RefundsBackrun })
		},
		"not checked: chain 10: whether it has a custom gas token": func(s *setup) { s.client(enginetest.Answers{"eth_call": refusal}).agreeOn(auctions) },
	})
}

func auctions(g *operators.Genesis) { g.Params.BundleOrder = "auction" }

func (s *setup) gasToken(custom int) *setup {
	return s.client(enginetest.Answers{"eth_call": fmt.Sprintf(`"0x%064x"`, custom)})
}

func (s *setup) solo() *setup {
	return s.without("rotation").without("operator").without("consensus")
}

func TestGasTokenMattersOnlyWhereWeiAreCompared(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*setup)
		warns  bool
	}{
		"ether":                  {func(s *setup) { s.gasToken(0).agreeOn(auctions) }, false},
		"by arrival":             {func(s *setup) { s.gasToken(1) }, false},
		"an overridden flag":     {func(s *setup) { s.gasToken(1).agreeOn(func(*operators.Genesis) {}).with(".bundles.order=auction") }, false},
		"a solo operator's flag": {func(s *setup) { s.gasToken(1).solo().with(".bundles.order=auction") }, true},
		"a single chain":         {func(s *setup) { s.gasToken(1).solo().onlyChain10().with(".bundles.order=auction") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := &setup{operator: newOperator(t), t: t}
			c.change(s)
			found := strings.Join(s.check(t, s.opts), "\n")
			require.Equal(t, c.warns, strings.Contains(found, "custom gas token"), found)
		})
	}
}
