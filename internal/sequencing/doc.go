// Package sequencing has the parts of package sequencer. The code is in the packages below it:
//
//   - turn: what an operator is doing for the next subblock, and what it does after each event. No I/O.
//   - attendance: shows the chains to the rules of internal/timing/pace, and reports what those decide.
//   - stretch: which steps of another leader an engine runs in one call. No I/O.
//   - health: which facts about a node are problems, for status, the status page and the alerts. No I/O.
//   - switches: what an operator has switched by RPC, on disk.
//   - worker: the work that waits for execution clients.
package sequencing
