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
	"testing"
	"time"
)

// The event loop may be sending a status to a subscriber that is leaving.
func TestUnsubscribeDuringStatus(t *testing.T) {
	api := &DownloaderAPI{
		installSyncSubscription:   make(chan chan interface{}),
		uninstallSyncSubscription: make(chan *uninstallSyncSubscriptionRequest),
	}
	go func() { // what eventLoop does once a sync has ended
		status := <-api.installSyncSubscription
		status <- false
		close((<-api.uninstallSyncSubscription).uninstalled)
	}()
	left := make(chan struct{})
	go func() {
		api.SubscribeSyncStatus(make(chan interface{})).Unsubscribe()
		close(left)
	}()
	select {
	case <-left:
	case <-time.After(10 * time.Second):
		t.Fatal("the subscriber and the event loop wait for each other")
	}
}
