//go:build !carried

package syncrouter

var carried []byte
