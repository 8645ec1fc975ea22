// Package listen opens op-node's HTTP ports, with TLS if it has a certificate, and decides who may call what there.
//
// One gate reads the methods of a request before upstream's handlers do. It guards administration and the batcher's port, and
// lists what is open, so a new method of upstream is closed outside the namespaces for reading.
package listen
