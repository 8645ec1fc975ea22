// Package carried holds the contracts that a program carries. Its main package embeds them (op-e2e/genesis/carry), so
// that all other packages are compiled once, with or without them.
package carried

// Contracts is a zip archive in the layout of build/contracts. It is empty in a program that carries none.
var Contracts []byte
