//go:build !demo

package main

// The demo runs none of these, so `make demo` leaves them and their dependencies out.
func init() {
	tools = append(drillCommands, devCommand, judgeCommand, chaosCommand, soakCommand, latencyCommand, abuseCommand, mixesCommand, benchCommand, composeCommand)
}
