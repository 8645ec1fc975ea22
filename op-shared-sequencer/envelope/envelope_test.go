package envelope

import (
	"bytes"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

var (
	sender = crypto.ToECDSAUnsafe(crypto.Keccak256([]byte("sender")))
	public = p256.Base(p256.Int(7)).Bytes()
)

func seal(size int, gas uint64, chains ...uint64) (*Envelope, error) {
	return Seal(bytes.NewReader(make([]byte, 32)), public, Header{Chains: chains, Gas: gas}, make([]byte, size), sender)
}

func TestShowsSizeAndGasInSteps(t *testing.T) {
	for size, want := range map[int]int{1: 512, 512: 512, 513: 1024, 20_000: MaxBytes, MaxBytes: MaxBytes} {
		e, err := seal(size, 121_000, 902, 901)
		require.NoError(t, err)
		require.Len(t, e.Ciphertext, want+threshold.Overhead)
		require.Equal(t, Header{Sender: crypto.PubkeyToAddress(sender.PublicKey), Chains: []uint64{901, 902}, Gas: 200_000}, e.Header)
		got, err := Decode(e.Encode())
		require.NoError(t, err)
		require.NoError(t, got.CheckSignature())
	}
}

func TestLimits(t *testing.T) {
	_, err := seal(MaxBytes+1, 1, 901)
	require.ErrorContains(t, err, "may have 32768")
	_, err = seal(1, MaxGas+1, 901)
	require.ErrorContains(t, err, "lower the gas limits")
	for want, change := range map[string]func(*Envelope){
		"power of two":  func(e *Envelope) { e.Ciphertext = e.Ciphertext[1:] },
		"of 0 bytes":    func(e *Envelope) { e.Ciphertext = nil },
		"at most":       func(e *Envelope) { e.Ciphertext = make([]byte, 2*MaxBytes+threshold.Overhead) },
		"each once":     func(e *Envelope) { e.Chains = []uint64{901, 901} },
		"1 to 32":       func(e *Envelope) { e.Chains = nil },
		"a multiple of": func(e *Envelope) { e.Gas++ },
	} {
		e, err := seal(1, 1, 901)
		require.NoError(t, err)
		change(e)
		_, err = Decode(e.Encode())
		require.ErrorContains(t, err, want)
		require.ErrorIs(t, e.CheckSignature(), ErrMalformed)
	}
}

func FuzzDecode(f *testing.F) {
	right, err := seal(1, 1, 901)
	require.NoError(f, err)
	f.Add(right.Encode())
	f.Add([]byte{0xc1, 0, 0, 0})
	f.Add([]byte{0xc1, 0, 0, 1})
	f.Fuzz(func(t *testing.T, in []byte) {
		if e, err := Decode(in); err == nil {
			require.Equal(t, in, e.Encode())
			require.Equal(t, bytes.Equal(in, right.Encode()), e.CheckSignature() == nil)
		}
		if b, err := Unpad(in); err == nil {
			require.Equal(t, in, slices.Concat(b, make([]byte, len(in)-len(b))))
		}
	})
}
