package supernode

import "net/http"

// AddRoute serves a handler under /<name>/ at the supernode's RPC, beside the chains. The handler sees the rest of the path.
func (s *Supernode) AddRoute(name string, h http.Handler) { s.rpcRouter.SetHandler(name, h) }

// Handlers returns what the RPC's and the metrics' ports serve.
func (s *Supernode) Handlers() (rpc, metrics http.Handler) { return s.rpcRouter, s.metricsFanIn }

// LeavePorts has Start open neither of those ports, for a caller that serves Handlers itself.
func (s *Supernode) LeavePorts() { s.httpServer, s.metrics = nil, nil }
