// Package timing has the time, and which chains keep it. The code is in the packages below it:
//
//   - steadyclock: the clock that all parts share.
//   - readiness: the tally of which chains a quorum can build on.
//   - slowness: which chains are too slow for the others to wait for. No I/O.
package timing
