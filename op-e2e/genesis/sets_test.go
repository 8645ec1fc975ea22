package genesis

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseSets(t *testing.T) {
	for text, want := range map[string]string{
		"":                             "[]",
		SetsExample:                    "[901+902 903@30s 904@never]",
		" 901 + 902 @ 1m, 0x387@Never": "[901+902@60s 903@never]",
		"901,":                         `"" is no chain ID`,
		"901 902":                      `"901 902" is no chain ID`,
		"901@30":                       `"30" is neither never nor a time`,
		"901@1.5s":                     "whole seconds",
		"901+902,902":                  "chain 902 is named twice",
	} {
		sets, err := ParseSets(text)
		if err != nil {
			require.ErrorContains(t, err, want)
		} else {
			require.Equal(t, want, fmt.Sprint(sets))
		}
	}
}
