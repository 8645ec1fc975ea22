package service

import "github.com/op-shared-sequencer/op-shared-sequencer/internal/calltree"

// readCallTrees makes the one reader that the RPC, the gateways and the status page use.
func (sh *shared) readCallTrees() *calltree.Reader {
	chains := map[uint64]calltree.Chain{}
	for id, e := range sh.engines {
		c := calltree.Chain{Blocks: e}
		if public, ok := sh.publicClients[id]; ok {
			c.Public = public
		}
		chains[uint64(id)] = c
	}
	return calltree.NewReader(chains, sh.clock.Now, sh.log)
}
