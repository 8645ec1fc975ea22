// Package sequencing has the parts of package sequencer. The code is in the packages below it:
//
//   - worker: the work that waits for execution clients.
package sequencing
