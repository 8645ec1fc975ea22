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

package node

import "net"

// PaceConnections has the ports without a token call wait before they serve a new connection. Call it before Start.
func (n *Node) PaceConnections(wait func()) { n.http.pace, n.ws.pace = wait, wait }

func (h *httpServer) paced(l net.Listener) net.Listener {
	if h.pace == nil {
		return l
	}
	return pacedListener{l, h.pace}
}

type pacedListener struct {
	net.Listener
	wait func()
}

func (l pacedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.wait()
	}
	return conn, err
}
