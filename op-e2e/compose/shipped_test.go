package compose

import (
	"path/filepath"
	"testing"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped"
)

// Stage: all
func TestComposeHasTheSettingsOfInit(t *testing.T) {
	dir, cfg := t.TempDir(), valid()
	cfg.Operators = 2
	cfg.Followers = 1
	l := newLayout(cfg)
	services := composed(t, l, dir).Services
	var pairs []shipped.Pair
	for _, o := range l.nodes() {
		node, geth := services[nodeService(o.Number)], services[engineService(o.Number, l.ChainIDs[0])]
		pairs = append(pairs, shipped.Operator(t, filepath.Join(dir, homeOf(o.Number)), l.ChainIDs,
			shipped.Command{Args: node.Command, Env: node.Environment}, shipped.Command{Args: geth.Command, Env: geth.Environment})...)
	}
	shipped.Compare(t, shipped.Compose, pairs...)
}
