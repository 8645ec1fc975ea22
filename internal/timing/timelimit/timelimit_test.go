package timelimit

import (
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	full  = Block{Used: 30e6, Room: 28e6, Target: 80e6, Limit: 500e6}
	empty = Block{Used: 1e5, Target: 80e6, Limit: 500e6}
)

func (h *History) repeat(b Block, times int) *History {
	for range times {
		h.Add(b)
	}
	return h
}

func TestAdvice(t *testing.T) {
	advice := func(h *History) string { return h.Gas().Advice(big.NewInt(901)) }
	h := new(History)
	require.Empty(t, advice(h))
	require.Empty(t, advice(h.repeat(full, remembered/2-1)), "a burst")
	require.Contains(t, advice(h.repeat(full, 1)), "chain 901: time limits its blocks to about 30.0 million gas, below its gas target of 80.0 million")
	require.NotEmpty(t, advice(h.repeat(empty, remembered/2)), "a pause")
	require.Empty(t, advice(h.repeat(empty, 1)))

	for why, b := range map[string]Block{
		"the target is reached":     {Used: 30e6, Room: 28e6, Target: 10e6, Limit: 60e6},
		"gas is the tighter limit":  {Used: 20e6, Room: 28e6, Target: 25e6, Limit: 25e6},
		"another chain is the busy": {Used: 5e6, Room: 28e6, Target: 80e6, Limit: 500e6},
	} {
		require.Empty(t, advice(new(History).repeat(b, remembered)), why)
	}
}

func TestShrunkBlocks(t *testing.T) {
	shrunk := func(h *History) bool {
		_, is := h.Newest()
		return is
	}
	late := empty
	late.Late = true
	require.False(t, shrunk(new(History).repeat(late, 5)), "without a backlog")
	h := new(History).repeat(full, 1)
	require.False(t, shrunk(h.repeat(empty, 1)), "on time")
	require.True(t, shrunk(h.repeat(late, mostShrunk-1)))
	require.False(t, shrunk(h.repeat(late, 1)), "the backlog is long ago")
}
