package bench

import (
	"io"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRowsOfTheSet(t *testing.T) {
	c := DefaultConfig(io.Discard, quiet())
	require.Len(t, c.backlogRows(1), 5)

	c.PreviousName, c.Previous, c.Rows = "v1", "old", regexp.MustCompile("our op-geth, a set of two, 1 s")
	rows := c.backlogRows(1)
	var names []string
	for _, row := range rows {
		names = append(names, row.nameAt(1))
	}
	require.Equal(t, []string{
		"ours on our op-geth, a set of two, 1 s", "v1 on our op-geth, a set of two, 1 s", "ours and v1 on our op-geth, a set of two, 1 s",
	}, names)
	require.Equal(t, [2]string{"bin/op-node", "old/op-node"}, [2]string{rows[2].node, rows[2].partner.node})
	require.Empty(t, c.backlogRows(2))
}
