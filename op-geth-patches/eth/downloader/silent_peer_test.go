// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package downloader

import (
	"errors"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/eth/protocols/eth"
	"github.com/ethereum/go-ethereum/log"
)

type silentHeadPeer struct {
	Peer
	asked, gone chan struct{}
}

func (p silentHeadPeer) RequestHeadersByHash(common.Hash, int, int, bool, chan *eth.Response) (*eth.Request, error) {
	close(p.asked)
	<-p.gone
	return nil, errors.New("gone")
}

func TestPeersJoinWhileAHeadIsAskedFor(t *testing.T) {
	d := &Downloader{peers: newPeerSet()}
	silent := silentHeadPeer{asked: make(chan struct{}), gone: make(chan struct{})}
	defer close(silent.gone)
	if err := d.peers.Register(newPeerConnection("silent", eth.ETH69, silent, log.New())); err != nil {
		t.Fatal(err)
	}
	go d.GetHeader(common.Hash{1})
	<-silent.asked

	joined := make(chan error, 1)
	go func() { joined <- d.peers.Register(newPeerConnection("next", eth.ETH69, nil, log.New())) }()
	select {
	case err := <-joined:
		if err != nil {
			t.Fatal(err)
		}
	case <-time.After(5 * time.Second):
		t.Fatal("a silent peer keeps others from joining")
	}
}
