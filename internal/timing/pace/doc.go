// Package pace says which chains build, and by when. It does no I/O and reads no clock.
package pace
