package preflight

func init() {
	table["warning: chains 10 and 130 never have a block in the same slot"] = func(s *setup) {
		genesis := opMainnet(s.t).Genesis
		genesis.L2Time++
		s.onlyBlocksOf2s().rollup(map[string]any{"genesis": genesis})
	}
}

// onlyBlocksOf2s slows chain 130 down. Both chains then have odd timestamps.
func (s *setup) onlyBlocksOf2s() *setup {
	return s.without("--vn.130.network").with("--vn.130.rollup.config=" + s.file(rollupJSON(s.t, 130, map[string]any{"block_time": 2})))
}
