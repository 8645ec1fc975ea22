package service

import (
	"context"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	gethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/ethereum-optimism/optimism/op-core/interop"
	"github.com/ethereum-optimism/optimism/op-core/interop/messages"
	"github.com/ethereum-optimism/optimism/op-service/eth/safety"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/sequencing/switches"
)

// accessListChecker checks the messages that a transaction declares.
type accessListChecker interface {
	CheckAccessList(entries []common.Hash, level safety.Level, in messages.ExecutingDescriptor) error
}

// messageJudge has the methods of the executor that the RPC serves.
type messageJudge interface {
	accessListChecker
	failsafe
}

// ingressAPIs are the methods that op-geth's transaction pool calls before it accepts an
// interop transaction (op-geth: --rollup.interoprpc). op-geth calls
// supervisor_checkAccessList, upstream's op-interop-filter serves
// interop_checkAccessList; the arguments are the same.
func ingressAPIs(c messageJudge) []gethrpc.API {
	check := &ingress{c}
	return []gethrpc.API{
		{Namespace: "supervisor", Service: check},
		{Namespace: "interop", Service: check},
		{Namespace: "admin", Service: &publicAdmin{c}},
	}
}

type ingress struct{ checker accessListChecker }

// CheckAccessList answers null if every message could be executed, else the error code
// of the interop specification with the reason.
func (i *ingress) CheckAccessList(_ context.Context, entries []common.Hash, level safety.Level, in messages.ExecutingDescriptor) error {
	if err := i.checker.CheckAccessList(entries, level, in); err != nil {
		return &gethrpc.JsonError{Code: interop.GetErrorCode(err), Message: err.Error()}
	}
	return nil
}

// failsafe stops and resumes the execution of messages.
type failsafe interface {
	Failsafe() bool
	SetFailsafe(on bool)
}

// publicAdmin reads the failsafe. As with upstream's op-interop-filter, anybody may do that.
type publicAdmin struct{ failsafe failsafe }

// GetFailsafeEnabled is called by op-geth every second. While it returns true, op-geth drops interop
// transactions from its pool.
func (a *publicAdmin) GetFailsafeEnabled(context.Context) (bool, error) {
	return a.failsafe.Failsafe(), nil
}

// admin also sets the failsafe. Its callers are authenticated.
type admin struct {
	publicAdmin
	switches *switches.Store
	log      log.Logger
}

func (a *api) admin() *admin {
	return &admin{publicAdmin{a.status.messages.executor}, a.switches, a.log}
}

// SetFailsafeEnabled only affects this operator: blocks of other leaders may execute messages until these set theirs.
func (a *admin) SetFailsafeEnabled(_ context.Context, enabled bool) error {
	err := a.switches.SetFailsafe(enabled)
	a.failsafe.SetFailsafe(a.switches.Failsafe())
	a.log.Warn("Failsafe was set", "enabled", enabled)
	return err
}
