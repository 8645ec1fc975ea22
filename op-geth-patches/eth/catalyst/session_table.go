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

package catalyst

import (
	crand "crypto/rand"
	"time"

	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/miner"
)

type openSession struct {
	*miner.Session
	number uint64 // in the order of opening
	expiry *time.Timer
}

func (api *SessionAPI) stop() {
	api.mu.Lock()
	open := api.open
	api.open, api.stopped = make(map[SessionID]*openSession), true
	api.sealed.Purge()
	api.mu.Unlock()
	for _, s := range open {
		s.expiry.Stop()
		s.Discard()
	}
}

// reserve counts a session before it is opened. If that is one too many, the oldest session
// is ended. Its client has probably been killed, or has never received the answer of
// sessionOpen, and the new session cannot wait until the old one expires.
func (api *SessionAPI) reserve() error {
	api.mu.Lock()
	if api.opening >= api.cfg.MaxOpen {
		defer api.mu.Unlock()
		return sessionErr(CodeTooManySessions, "too many sessions: %d are being opened", api.opening)
	}
	var id SessionID
	var oldest *openSession
	if len(api.open)+api.opening >= api.cfg.MaxOpen {
		for i, s := range api.open {
			if oldest == nil || s.number < oldest.number {
				id, oldest = i, s
			}
		}
		delete(api.open, id)
	}
	api.opening++
	api.mu.Unlock()
	if oldest != nil {
		log.Warn("Ending the oldest session for a new one", "id", id, "open", api.cfg.MaxOpen)
		oldest.expiry.Stop()
		oldest.Discard()
	}
	return nil
}

func (api *SessionAPI) unreserve() {
	api.mu.Lock()
	defer api.mu.Unlock()
	api.opening--
}

// add registers the session for which reserve was called.
func (api *SessionAPI) add(s *miner.Session) (SessionID, error) {
	var id SessionID
	crand.Read(id[:]) // never fails
	api.mu.Lock()
	defer api.mu.Unlock()
	api.opening--
	if api.stopped {
		return id, sessionErr(CodeUnknownSession, "engine is stopping")
	}
	api.opened++
	api.open[id] = &openSession{
		Session: s,
		number:  api.opened,
		expiry:  time.AfterFunc(api.cfg.MaxAge, func() { api.expire(id) }),
	}
	return id, nil
}

func (api *SessionAPI) expire(id SessionID) {
	api.mu.Lock()
	s := api.open[id]
	delete(api.open, id)
	if s != nil {
		api.expired.Add(id, struct{}{})
	}
	api.mu.Unlock()
	if s != nil {
		log.Warn("Session expired", "id", id, "age", api.cfg.MaxAge)
		s.Discard()
	}
}

func (api *SessionAPI) get(id SessionID) (*openSession, error) {
	api.mu.Lock()
	defer api.mu.Unlock()
	return api.lookup(id)
}

// remove returns the session and removes it. The caller has to end it.
func (api *SessionAPI) remove(id SessionID) (*openSession, error) {
	api.mu.Lock()
	defer api.mu.Unlock()
	s, err := api.lookup(id)
	if err == nil {
		delete(api.open, id)
		s.expiry.Stop()
	}
	return s, err
}

func (api *SessionAPI) lookup(id SessionID) (*openSession, error) {
	if s := api.open[id]; s != nil {
		return s, nil
	}
	if api.expired.Contains(id) {
		return nil, sessionErr(CodeSessionExpired, "session %s expired after %v", id, api.cfg.MaxAge)
	}
	return nil, sessionErr(CodeUnknownSession, "unknown session %s", id)
}
