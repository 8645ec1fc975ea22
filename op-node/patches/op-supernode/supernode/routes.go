package supernode

import "net/http"

// AddRoute serves a handler under /<name>/ at the supernode's RPC, beside the chains. The handler sees the rest of the path.
func (s *Supernode) AddRoute(name string, h http.Handler) { s.rpcRouter.SetHandler(name, h) }
