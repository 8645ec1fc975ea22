#!/usr/bin/env bash
# Prints GOFLAGS with which modules compile quicker, into slower programs. It is for tests that build a version of
# a module that Go's cache does not have.
#
#   unoptimized.sh <module>…
set -euo pipefail
printf "'-gcflags=%s/...=-dwarf=false -N -l' " "$@"
