package setup

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnitsOfReth(t *testing.T) {
	r := &run{Plan: Plan{Layout: Layout{State: "/srv/chains", units: "/units"}, Reth: "/bin/op-reth", Chains: []Chain{{ID: 10}, {ID: 130, Engine: "http://other"}}}}
	units := r.unitFiles()
	require.Len(t, units, 2)
	require.Contains(t, string(units["/units/op-node.service.d/init.conf"].data), "[Unit]\nWants=op-reth@10.service\nRequires")
	require.Contains(t, string(units["/units/op-reth@.service.d/init.conf"].data), `ReadWritePaths="/srv/chains"`)
	require.Contains(t, r.startCommands(), "systemctl restart op-node op-reth@10")
}
