package virtual_node

import "github.com/ethereum-optimism/optimism/op-node/node/safedb"

// SafeDB returns that of a running node. It is closed when the node stops.
func SafeDB(node VirtualNode) (*safedb.SafeDB, error) {
	v, ok := node.(*simpleVirtualNode)
	if !ok {
		return nil, ErrVirtualNodeNotRunning
	}
	v.mu.Lock()
	inner := v.inner
	v.mu.Unlock()
	if inner == nil {
		return nil, ErrVirtualNodeNotRunning
	}
	db, ok := inner.SafeDB().(*safedb.SafeDB)
	if !ok {
		return nil, safedb.ErrNotEnabled
	}
	return db, nil
}
