package kubernetes

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/shipped/reference"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/envfile"
)

// Stage: all
func TestChartHasTheSettingsOfInit(t *testing.T) {
	v := example()
	v["client"] = values{"kind": "op-geth", "image": "op-geth"}
	v["chains"] = []values{{"id": 901}, {"id": 902}}
	v["cards"] = values{"b": strings.ReplaceAll(cardOf("b"), "11155420", "901")}
	v["chainFiles"] = values{"volume": values{"persistentVolumeClaim": values{"claimName": "chains"}}, "also": []string{"depset.json", "l1-genesis.json"}}
	objects, err := render(t, "a", v)
	require.NoError(t, err)
	node, err := envfile.Parse(objects["ConfigMap"].Data["op-node.env"])
	require.NoError(t, err)
	pod := objects["StatefulSet"].Spec.Template.Spec
	for _, variable := range pod.Containers[0].Env {
		if strings.HasPrefix(variable.Name, "OP_SUPERNODE_") && variable.From["secretKeyRef"].Key != "" {
			node.Set(variable.Name, "from the secret")
		}
	}
	geth := pod.Init[slices.IndexFunc(pod.Init, func(c container) bool { return c.Name == "client-901" })]
	shipped.Compare(t, shipped.Chart,
		shipped.Operator(t, reference.Operator(t, 2).Config, reference.Chains(), shipped.Command{Env: node.Values()}, shipped.Command{Args: geth.Args})...)
}
