# shellcheck shell=bash
# How released programs are compiled. All targets of make, and earlier commits, are compiled so too: without paths in it,
# Go's cache serves trees in all folders. The linker would drop the debugging information.
#
# cgo brings libsecp256k1, which recovers a sender in a quarter of the time. Programs are still static, and resolve
# names in Go: a static C library would load the machine's own for that.
export GOFLAGS="-trimpath -buildvcs=false -gcflags=all=-dwarf=false -tags=netgo,osusergo" CGO_LDFLAGS=-static
export CGO_CFLAGS="-O2 -DZSTD_NO_INLINE" # Pebble links zstd, with which no database here is compressed: it compiles sooner so

# use_c_compiler <amd64|arm64> turns cgo on. It fails, and turns it off, if no gcc here links static programs for Linux on that.
use_c_compiler() {
  local machine=${1/amd64/x86_64} cc
  machine=${machine/arm64/aarch64}
  for cc in "$machine-linux-gnu-gcc" gcc; do
    if [[ $("$cc" -dumpmachine 2>/dev/null) == "$machine"-*linux* && $("$cc" -print-file-name=libc.a) == /* ]]; then
      export CGO_ENABLED=1 CC=$cc
      return
    fi
  done
  export CGO_ENABLED=0
  return 1
}

if [ "${CGO_ENABLED:-}" = 0 ] || [ "$("${GO:-go}" env GOOS)" != linux ]; then
  export CGO_ENABLED=0
elif ! use_c_compiler "$("${GO:-go}" env GOARCH)"; then
  echo "no gcc with a static C library was found: programs are built without libsecp256k1, and are slower" >&2
fi
