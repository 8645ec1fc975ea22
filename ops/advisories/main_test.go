package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The scanner's input is not a documented format, so a newer one could silently see less.
//
// Stage: all
func TestVerdicts(t *testing.T) {
	const brotli = "github.com/andybalholm/brotli"
	report, err := scan("go1.26.6", []module{{geth, "v1.13.0"}})
	require.NoError(t, err)
	err = judge(report, nil)
	require.ErrorContains(t, err, "stdlib v1.26.6 has GO-")
	require.ErrorContains(t, err, geth+" v1.13.0 has GO-")

	// No advisory is for this Go.
	report, err = scan("go1.999.0", []module{{brotli, "v1.2.6"}})
	require.NoError(t, err)
	require.ErrorContains(t, judge(report, nil), "raise it to v1.2.7")
	require.NoError(t, judge(report, map[string]string{"GO-2026-6888": "a reason"}))
	require.ErrorContains(t, judge(report, map[string]string{"GO-2026-6888": ""}), "has GO-2026-6888")
	require.ErrorContains(t, judge(report, map[string]string{"GO-2026-6888": "a reason", "GO-2020-0001": "a reason"}), "nothing has GO-2020-0001")
}
