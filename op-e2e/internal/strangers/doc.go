// Package strangers does to a test's own network what others may do to a real one: owners post blocks that nobody has agreed on,
// batches are challenged, and callers hang up.
package strangers
