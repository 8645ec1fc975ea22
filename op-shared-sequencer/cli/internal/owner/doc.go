// Package owner keeps commands from writing files that a node could not read.
package owner
