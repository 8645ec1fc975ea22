// This file keeps `go build ./...` of the main module out of this directory:
// the packages here compile inside op-geth. It is not copied there.
module github.com/op-shared-sequencer/op-shared-sequencer/op-geth-patches

go 1.26.0

// The op-geth that `make upstream` patches. Its hash is in the main module's go.sum.
replace github.com/ethereum/go-ethereum => github.com/ethereum-optimism/op-geth v1.101702.3
