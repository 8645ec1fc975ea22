package cometbft

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cmtlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	tmp2p "github.com/cometbft/cometbft/proto/tendermint/p2p"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
)

// message is one of any channel, as it is on the wire.
type message struct {
	channel byte
	data    []byte
}

// consensus decodes a message of CometBFT's consensus. It is empty for the other channels.
func (m message) consensus() *cmtcons.Message {
	out := new(cmtcons.Message)
	if m.channel < consensus.StateChannel || m.channel > consensus.VoteSetBitsChannel || out.Unmarshal(m.data) != nil {
		return new(cmtcons.Message)
	}
	return out
}

func encoded(channel byte, m interface{ Marshal() ([]byte, error) }) message {
	data, err := m.Marshal()
	if err != nil {
		panic(err)
	}
	return message{channel, data}
}

// wiretap sits between an honest node and a node of the dishonest operator, and ends the encryption toward both. To the honest
// one it is that operator's node, over TCP.
type wiretap struct {
	honest, inner *operator
	listener      net.Listener
	// said receives what the inner node says, in place of the honest node. heard sees what the honest node says.
	said, heard func(message)
	out         atomic.Pointer[conn.MConnection]
}

func (w *wiretap) send(m message) {
	if c := w.out.Load(); c != nil {
		c.TrySend(m.channel, m.data)
	}
}

// serve runs until the test ends.
func (w *wiretap) serve(t *testing.T) {
	var all sync.WaitGroup
	t.Cleanup(func() {
		w.listener.Close()
		all.Wait()
	})
	ctx := t.Context()
	all.Go(func() {
		for {
			outer, err := w.listener.Accept()
			if err != nil {
				return
			}
			all.Go(func() {
				defer outer.Close()
				_ = w.relay(ctx, outer) // the honest node dials again
			})
		}
	})
}

func (w *wiretap) relay(ctx context.Context, outer net.Conn) error {
	inner, err := net.Dial("tcp", w.inner.addr)
	if err != nil {
		return err
	}
	defer inner.Close()
	ctx, end := context.WithCancel(ctx)
	defer end()
	context.AfterFunc(ctx, func() { _, _ = outer.Close(), inner.Close() })
	var sides [2]*conn.SecretConnection
	var infos [2]tmp2p.DefaultNodeInfo
	for i, as := range []*operator{w.inner, w.honest} {
		key, err := signing.ReadNodeKey(as.dir)
		if err == nil {
			sides[i], err = conn.MakeSecretConnection([]net.Conn{outer, inner}[i], key.PrivKey)
		}
		if err == nil {
			_, err = protoio.NewDelimitedReader(sides[i], p2p.MaxNodeInfoSize()).ReadMsg(&infos[i])
		}
		if err != nil {
			return err
		}
	}
	var links [2]*conn.MConnection
	started := make(chan struct{}) // a connection drops what is sent before
	for i, receive := range []func(message){func(m message) { w.heard(m); links[1].Send(m.channel, m.data) }, w.said} {
		if _, err := protoio.NewDelimitedWriter(sides[i]).WriteMsg(&infos[1-i]); err != nil {
			return err
		}
		var channels []*conn.ChannelDescriptor
		for _, id := range infos[0].Channels {
			channels = append(channels, &conn.ChannelDescriptor{ID: id, Priority: 1, SendQueueCapacity: 4096})
		}
		cfg := p2p.MConnConfig((&Config{Genesis: w.inner.genesis}).cometConfig().P2P)
		links[i] = conn.NewMConnectionWithConfig(sides[i], channels, func(id byte, data []byte) {
			select {
			case <-started:
				receive(message{id, bytes.Clone(data)})
			case <-ctx.Done():
			}
		}, func(any) { end() }, cfg)
		links[i].SetLogger(cmtlog.NewNopLogger())
	}
	w.out.Store(links[0])
	for i := range links {
		if err := links[i].Start(); err != nil {
			return err
		}
		defer links[i].Stop() //nolint:errcheck // it may have ended by itself
	}
	close(started)
	<-ctx.Done()
	return nil
}
