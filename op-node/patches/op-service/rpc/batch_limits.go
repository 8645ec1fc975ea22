package rpc

// SetBatchLimits bounds the calls in a batch and the bytes of its answer, on the routes that have been added.
func (b *Handler) SetBatchLimits(calls, bytes int) {
	b.rpcRoutesLock.Lock()
	defer b.rpcRoutesLock.Unlock()
	for _, server := range b.rpcRoutes {
		server.SetBatchLimits(calls, bytes)
	}
}
