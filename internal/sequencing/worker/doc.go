// Package worker does the work of a sequencer that waits for execution clients.
package worker
