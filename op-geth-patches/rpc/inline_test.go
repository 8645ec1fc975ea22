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

package rpc

import (
	"net/http/httptest"
	"runtime/debug"
	"strings"
	"testing"
)

type stackService struct{}

func (stackService) OfConnection() bool {
	return strings.Contains(string(debug.Stack()), "serveSingleRequest(")
}

func TestOnlyHTTPCallsRunOnTheirConnectionsGoroutine(t *testing.T) {
	server := NewServer()
	defer server.Stop()
	if err := server.RegisterName("stack", stackService{}); err != nil {
		t.Fatal(err)
	}
	listener := httptest.NewServer(server)
	defer listener.Close()
	overHTTP, err := DialHTTP(listener.URL)
	if err != nil {
		t.Fatal(err)
	}
	for client, want := range map[*Client]bool{overHTTP: true, DialInProc(server): false} {
		defer client.Close()
		var inline bool
		if err := client.Call(&inline, "stack_ofConnection"); err != nil || inline != want {
			t.Errorf("inline is %v, expected %v. Error: %v", inline, want, err)
		}
	}
}
