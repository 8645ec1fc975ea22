# shellcheck shell=bash
# How released programs are compiled. Earlier commits are compiled so too: without paths in it, Go's cache serves trees in
# all folders. The linker would drop the debugging information.
export CGO_ENABLED=0 GOFLAGS="-trimpath -buildvcs=false -gcflags=all=-dwarf=false"
