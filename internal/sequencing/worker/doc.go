// Package worker does the work of a sequencer that waits for execution clients. Package turn says what to do,
// and package pace with which chains and by when.
//
// The Worker has the sessions of the chains that build together. Each order of package turn becomes a Job, and jobs run one
// after the other, so a session needs no lock. A job that works ahead has a goroutine of its own. One that answers a call of
// the rotation runs in the caller's: it first cancels the work ahead, waits for its end, and takes it back. An order
// that leaves the work ahead alone (turn.Nothing, turn.AwaitDraft) uses no session, and does not wait for its place.
//
// Each chain that is set aside has a worker of its own, among the Sidelines.
//
// While a job works on a chain it also holds a lease (chains.Lease). That keeps the chain's reconciler out, and is interrupted
// when the chain's driver stops or resets.
package worker
