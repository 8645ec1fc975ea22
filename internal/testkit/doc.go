// Package testkit has what only tests and devnets use. The code is in the packages below it:
//
//   - testchain: a chain.
//   - interoptest: upstream's verifier.
//   - marktest: marks for bundles.
//   - handovertest: peers of a node that stands by.
//   - firstregistry: an operator registry of version 1.
//   - vectors: checks against the specification's vectors.
//   - bubble: a fake clock that the race detector survives.
//   - freeport: reserved ports.
//   - hung: a pipe that nobody reads.
//   - findings: whether a table of checks is complete.
//   - growth: how stores grow.
//   - pace: the scale of time.
//   - wait: waits without deadlines.
package testkit
