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

package eth

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/p2p"
)

func TestPeerWithTinyReceiptsIsDropped(t *testing.T) {
	backend := newTestBackend(0)
	defer backend.close()
	peer, dropped := newTestPeer("peer", ETH69, backend)
	defer peer.close()

	go peer.RequestReceipts([]common.Hash{{1}}, make(chan *Response, 1))
	msg, err := peer.app.ReadMsg()
	require.NoError(t, err)
	var request GetReceiptsPacket
	require.NoError(t, msg.Decode(&request))

	tiny := make([][]string, 1000)
	for i := range tiny {
		tiny[i] = []string{""}
	}
	require.NoError(t, p2p.Send(peer.app, ReceiptsMsg, []any{request.RequestId, []any{tiny}}))
	peer.app.Close()
	require.ErrorContains(t, <-dropped, "1000 receipts in 2000 bytes")
}
