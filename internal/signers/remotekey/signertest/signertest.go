// Package signertest has stand-ins for remote signers. They run in the test's process, until it ends.
package signertest

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey"
)

// Mode is how a signer behaves.
type Mode int32

const (
	Up Mode = iota
	// Down ends each connection.
	Down
	// Hanging passes health checks and signs, but holds the answers back.
	Hanging
	// Faulty signs with another key. A signer of votes leaves their extensions unsigned instead, as tmkms does by default.
	Faulty
	// Forgetful is a signer of votes that has no guard against signing twice.
	Forgetful
)

// Signer has one key.
type Signer struct {
	Reference remotekey.Reference

	mode   atomic.Int32
	signed atomic.Int64
}

// Set changes its behaviour.
func (s *Signer) Set(m Mode) { s.mode.Store(int32(m)) }

// Signed counts its signatures.
func (s *Signer) Signed() int { return int(s.signed.Load()) }

func (s *Signer) is(m Mode) bool { return Mode(s.mode.Load()) == m }

// release is called with each signature, before the answer.
func (s *Signer) release(ctx context.Context) {
	s.signed.Add(1)
	for s.is(Hanging) && ctx.Err() == nil {
		time.Sleep(pause)
	}
}

const pause = 50 * time.Millisecond

// MarshalJSON writes its reference.
func (s *Signer) MarshalJSON() ([]byte, error) { return json.Marshal(s.Reference) }

// File returns the path of a key file that names its key.
func (s *Signer) File(t testing.TB) string { return writeJSON(t, s) }

// File returns the path of a file for init --signers.
func File(t testing.TB, byKey map[string]*Signer) string { return writeJSON(t, byKey) }

func writeJSON(t testing.TB, v any) string {
	data, err := json.Marshal(v)
	require.NoError(t, err)
	return write(t, data)
}

func write(t testing.TB, data []byte) string {
	path := filepath.Join(t.TempDir(), "signer")
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return path
}
