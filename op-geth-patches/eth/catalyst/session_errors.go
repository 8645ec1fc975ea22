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
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/beacon/engine"
	"github.com/ethereum/go-ethereum/miner"
)

// Error codes of the session methods. They are part of the interface and do not
// change. The methods also use engine.InvalidPayloadAttributes (-38003) and the codes
// of JSON-RPC.
const (
	CodeUnknownSession         = -39001 // no such id: never opened, sealed, discarded, or the engine has restarted
	CodeTooManySessions        = -39002 // MaxOpen are open
	CodeSessionExpired         = -39003 // open for longer than MaxAge and discarded
	CodeUnknownParent          = -39004
	CodeParentStateUnavailable = -39005 // the parent is too old, or became so while the session was open
	CodeForcedTx               = -39006 // a transaction of the attributes cannot be included
	CodeUnknownSavepoint       = -39007
	CodeBadTransaction         = -39008 // a raw transaction does not decode
	CodeTooManyTransactions    = -39009 // more than MaxTxs in one call
	CodePoolBehind             = -39010 // the pool did not reach the parent in time
	CodeUnknownSealedBlock     = -39011 // neither kept by sessionSeal nor in the chain
	CodeSealFailed             = -39012 // the session is closed
	CodeInsertFailed           = -39013
	CodeCondition              = -39014 // the condition does not hold
	CodeNoCut                  = -39015 // the last sessionCommitment was made at another length
	CodeUnknownOrder           = -39016 // sessionFill: no order has this name
)

// SessionError is an error of a session method: an rpc.Error with one of the codes above.
type SessionError struct {
	Code int
	Err  error
}

func (e *SessionError) Error() string  { return e.Err.Error() }
func (e *SessionError) ErrorCode() int { return e.Code }
func (e *SessionError) Unwrap() error  { return e.Err }

func sessionErr(code int, format string, args ...any) *SessionError {
	return &SessionError{Code: code, Err: fmt.Errorf(format, args...)}
}

// coded adds the code to an error of the miner.
func coded(err error) error {
	var forced *miner.ForcedTxError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, miner.ErrParentStateUnavailable):
		return &SessionError{CodeParentStateUnavailable, err}
	case errors.As(err, &forced):
		return &SessionError{CodeForcedTx, err}
	case errors.Is(err, miner.ErrUnknownParent):
		return &SessionError{CodeUnknownParent, err}
	case errors.Is(err, miner.ErrUnknownSavepoint):
		return &SessionError{CodeUnknownSavepoint, err}
	case errors.Is(err, miner.ErrCondition):
		return &SessionError{CodeCondition, err}
	case errors.Is(err, miner.ErrNoCut):
		return &SessionError{CodeNoCut, err}
	case errors.Is(err, miner.ErrPoolBehind):
		return &SessionError{CodePoolBehind, err}
	case errors.Is(err, miner.ErrSessionClosed): // closed while the call was under way
		return &SessionError{CodeUnknownSession, err}
	case errors.Is(err, miner.ErrSessionAttributes):
		return engine.InvalidPayloadAttributes.With(err)
	}
	return err
}
