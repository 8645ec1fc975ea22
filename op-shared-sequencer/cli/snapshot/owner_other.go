//go:build !unix

package snapshot

func checkOwner(string) error { return nil }
