package abuse

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLostBundlesFail(t *testing.T) {
	fine := Waits{Samples: 9}
	r := Report{Rows: []Row{{Abuse: "nothing", Plain: fine, Encrypted: fine, Newcomer: fine, Remote: fine, Transaction: fine, NewWallet: fine, Returning: fine, OptedOut: fine}}}
	require.Empty(t, r.Failed())
	r.Rows[0].SetAside = true
	require.Contains(t, r.Failed(), "nothing: a chain was set aside")
	r.Loss = 1
	require.Contains(t, r.Failed(), "has lost 1 ether")

	r.Rows = append(r.Rows, Row{Abuse: "flood", Plain: fine, Encrypted: Waits{Samples: 8, Lost: 1}})
	require.Contains(t, r.Failed(), "flood: 8 encrypted bundles were executed, and 1 were lost")
	require.Contains(t, r.Failed(), "flood: 0 bundles of newcomers were executed")
}
