package cometbft

import (
	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// ErrNoCertificate says that this node does not have a certificate.
var ErrNoCertificate = certify.ErrMissing

// Certified returns the newest height that can have a certificate: the one before the newest agreed one. sealed is the
// height that the ledger ends with. ok is false while the set is at protocol version 1.
func (r *Rotation) Certified() (newest, sealed uint64, ok bool) {
	s := r.app.current()
	return s.Height - min(s.Height, 1), r.app.durable.Load(), s.NextVersion() >= protocol.V2
}

// Certificate returns the certificate of a height. Error: ErrNoCertificate.
func (r *Rotation) Certificate(height uint64) (*client.Certificate, error) {
	return r.app.certificates.At(height)
}

// HandOver returns the last certificate of an epoch. Error: ErrNoCertificate.
func (r *Rotation) HandOver(epoch uint64) (*client.Certificate, error) {
	return r.app.certificates.HandOver(epoch)
}
