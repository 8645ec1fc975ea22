package blocksync

// askAgain is for a request that has lost its block together with a peer. The other peer's answer may have been dropped as the
// second one, and the request would wait 30 s for it.
func (bpr *bpRequester) askAgain() {
	for _, peer := range bpr.requestedFrom() {
		bpr.pool.sendRequest(bpr.height, peer)
	}
}
