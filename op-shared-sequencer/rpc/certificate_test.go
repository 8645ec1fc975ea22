package rpc

import (
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
)

// changingSet has the heights 5 to 100, each in an epoch of that number, and the hand-overs from epoch 2 on.
type changingSet struct{ version1 bool }

func (s changingSet) Certified() (newest, sealed uint64, ok bool) { return 100, 100, !s.version1 }

func (s changingSet) Certificate(height uint64) (*client.Certificate, error) {
	if height < 5 {
		return nil, certify.ErrMissing
	}
	return s.HandOver(height)
}

func (changingSet) HandOver(epoch uint64) (*client.Certificate, error) {
	if epoch < 2 {
		return nil, certify.ErrMissing
	}
	return &client.Certificate{Signers: client.Signers{Epoch: hexutil.Uint64(epoch)}}, nil
}

func TestCertificateByHeight(t *testing.T) {
	type args = map[string]any
	ask := func(from *Certificates, a args) (*client.Certified, error) {
		api, err := NewAPI(Config{SlotSeconds: 1, Certificates: from}, nil, nil, nil, nil, nil)
		require.NoError(t, err)
		server := gethrpc.NewServer()
		defer server.Stop()
		require.NoError(t, server.RegisterName(Namespace, &methods{api}))
		c := client.NewClient(gethrpc.DialInProc(server), client.DefaultPoll)
		defer c.Close()
		return client.Call[client.Certified](t.Context(), c, "certificate", a)
	}
	set := &Certificates{Certifier: changingSet{}}
	for since, want := range map[int]int{2: client.MaxHandOvers, 97: 3, 100: 0, 101: 0} {
		got, err := ask(set, args{"since": since})
		require.NoError(t, err)
		require.Len(t, got.HandOvers, want)
	}
	for _, tt := range []struct {
		from *Certificates
		args args
		kind string
	}{
		{nil, args{}, kindUncertified},
		{&Certificates{Certifier: changingSet{version1: true}}, args{}, kindUncertified},
		{set, args{"height": 101}, client.KindPending},
		{set, args{"height": 4}, kindMissing},
		{set, args{"since": 1}, kindMissing},
	} {
		_, err := ask(tt.from, tt.args)
		var e *client.Error
		require.ErrorAs(t, err, &e)
		require.Equal(t, tt.kind, e.Data.Kind, "%v: %v", tt.args, err)
	}
	for _, bad := range []args{{"height": 5, "slot": 5}, {"chainId": 901}, {"hight": 5}} {
		_, err := ask(set, bad)
		require.Equal(t, CodeInvalidParams, client.ErrorCode(err), "%v", bad)
	}
}
