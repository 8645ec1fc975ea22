//go:build race

package synccall_test

func init() { raceDetector = true }
