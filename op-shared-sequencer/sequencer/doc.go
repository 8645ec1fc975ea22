// Package sequencer is what a rotation drives: it proposes, verifies and commits the subblocks that the operators agree on.
// It only connects these parts:
//
//	part                            has                                              owner
//	internal/sequencing/turn        what the operator is doing, and what comes next  one step at a time (steps.go)
//	internal/timing/pace            which chains build, and by when                  internal/sequencing/attendance
//	internal/sequencing/attendance  what the chains look like to pace                any goroutine
//	internal/sequencing/worker      the engines' sessions                            one job at a time
//
// Every call is an event for the turn. Its step returns an order, which the worker carries out, and the result is the next
// event. So Verify is the step Check, then a job, and then the step Accepted or Refused. What time alone makes due is in tick.go.
// A subblock's stages, from opening blocks to delivering them, are in package slots.
//
// The rotation makes one call of Propose, Verify or Commit at a time. All other calls may come at any time. Due, Ready, Lead and
// Status wait for no engine and no job, and no lock that they need is held over an engine or a disk.
package sequencer
