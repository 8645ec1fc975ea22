package protocol

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOrderingHasOneForm(t *testing.T) {
	p, err := Default().With("order=fcfs", "bundles.order=auction", "bundles.share=100")
	require.NoError(t, err)
	require.NoError(t, p.Check())
	require.Equal(t, Ordering{"fcfs", "auction", 100}, p.Ordering())
	read, err := ParamsOf(p.Settings().Map())
	require.NoError(t, err)
	require.Equal(t, p, read)
	require.Equal(t, p.Settings(), p.Settings().WithDefaults())

	p, err = p.With("order=priority", "bundles.order=arrival", "bundles.share=0x32")
	require.NoError(t, err)
	require.Equal(t, Default(), p)
	require.Contains(t, p.String(), " order=priority bundles.order=arrival bundles.share=50")
	p.Version = V2
	require.NotContains(t, p.String(), "order")
}
