package blocksync

import "github.com/cometbft/cometbft/p2p"

// Credible returns a height that an honest peer has, by the heights that peers claim. ok is false if too few have made a claim.
type Credible = func(claims map[p2p.ID]int64) (height int64, ok bool)

// SetCredible ends block sync at the credible height. Otherwise one peer can keep a node from voting, by claiming more
// than there is. It must be called before the node starts.
func (r *Reactor) SetCredible(f Credible) { r.pool.credible = f }

func (pool *BlockPool) hasCredibleHeight() bool {
	if pool.credible == nil {
		return false
	}
	pool.mtx.Lock()
	own, claims := pool.height, map[p2p.ID]int64{}
	for id, peer := range pool.peers {
		claims[id] = peer.height
	}
	pool.mtx.Unlock()
	height, ok := pool.credible(claims)
	return ok && own >= height-1 // a block is verified by the next one
}

// falseBlock ends block sync. The pool would wait 30 s for a second peer whose answer it has dropped already, and then end it too.
func (pool *BlockPool) falseBlock() { pool.ended.Store(true) }
