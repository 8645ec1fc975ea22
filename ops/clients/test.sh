#!/usr/bin/env bash
# Builds Go and TypeScript programs outside of the checkout, as their authors would, and has each send a bundle to a
# devnet. They install from a git repository with the files of this tree, committed or not.
#
#   test.sh prepare   builds them in a temporary directory, which build/test-clients names
#   test.sh run       tries them and the examples of the guides, and removes the directory
#   test.sh examples  only installs the SDK and tries the examples
set -euo pipefail
cd "$(dirname "$0")/../.."
read -r oldest previous <ops/releases # the oldest clients that have to work
version=v0.99.0 # the tag in the test's repository
root=$PWD data=$PWD/ops/clients/testdata upstream=$(cd build/upstream && pwd -P)
sdk_packages=$root/packages/sdk/node_modules # with a compiler that is much quicker than the programs' own
go=${GO:-go} module=github.com/op-shared-sequencer/op-shared-sequencer
case ${1:-} in
prepare | examples) work=$(mktemp -d) ;;
run) work=$(<build/test-clients) && rm build/test-clients ;;
*) echo "test.sh: expected prepare, run or examples" >&2 && exit 2 ;;
esac
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
# With only file URLs, git cannot fetch a published version by mistake.
export GOWORK=off GOPRIVATE=$module GIT_ALLOW_PROTOCOL=file npm_config_prefer_offline=true

exec 3>&2 # steps are shown while all else goes to a log
step() { printf 'clients: %3ds %s\n' "$SECONDS" "$1" >&3; }
fail() { step "FAILED: $1" && exit 1; }

make_repository() (
  git init -q "$work/repository"
  export GIT_DIR=$work/repository/.git GIT_WORK_TREE=$root GIT_CONFIG_GLOBAL=/dev/null
  git add -A
  git -c user.name=test -c user.email=test@example.org commit -qm 'This tree'
  git tag $version
)

go_from_git() (
  step "go get and go install from a git URL"
  # The made-up version stays out of the machine's module cache. With -trimpath, what was compiled counts nevertheless.
  GOPROXY=file://$("$go" env GOMODCACHE)/cache/download,$("$go" env GOPROXY)
  GOFLAGS="${GOFLAGS:-} -modcacherw -trimpath $(ops/scripts/unoptimized.sh $module github.com/ethereum/go-ethereum)"
  export GOPROXY GOFLAGS GOMODCACHE=$work/modules GOBIN=$work/bin CGO_ENABLED=0
  export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.file://$work/repository.insteadOf GIT_CONFIG_VALUE_0=https://$module
  cp -r client/example "$work/example"
  cd "$work/example"
  "$go" mod init example
  "$go" get $module/client@$version
  "$go" get .
  "$go" install .
  "$go" install $module/client/cmd/sharedseq@$version
)

# go_previous <name> <checkout> <patched optimism> [other modules to compile anew]: in the release before, a program needed these three replacements.
go_previous() (
  step "Go program of the release before: $1"
  GOFLAGS="${GOFLAGS:-} $(ops/scripts/unoptimized.sh $module "${@:4}")"
  export GOFLAGS
  cp -r "$data/previous" "$work/$1"
  cp go.sum "$work/$1"
  cd "$work/$1"
  "$go" mod init "$1"
  "$go" mod edit -require $module@v0.0.0 -replace "$module=$2" \
    -replace "github.com/ethereum/go-ethereum=$upstream/op-geth" -replace "github.com/ethereum-optimism/optimism=$3"
  "$go" build -mod=mod -o "$work/bin/" .
)

# Unpacking viem takes longer than all else, so the first program's packages are linked into the other folders.
link_packages() {
  [ -d "$work/esm-from-git/node_modules" ] || return 0
  cp -al "$work/esm-from-git/node_modules" .
  rm -rf node_modules/@op-shared-sequencer node_modules/.package-lock.json
}

# app <name> <module|commonjs> <what npm installs> [compiler]
app() (
  step "TypeScript program: $1"
  cp -r "$data/app" "$work/$1"
  cd "$work/$1"
  link_packages
  npm pkg set "type=$2"
  npm install "$3"
  "${4:-node_modules/.bin/tsc}"
)

# pack <directory of the SDK> prints the path of its archive.
pack() (
  cd "$1"
  ln -s "$sdk_packages" node_modules && npm pack --loglevel warn >&2 && ls "$PWD"/*.tgz
)

build_go() {
  go_from_git
  if [ -d "$work/previous" ]; then
    # It needs its own patches of optimism. Today's op-geth will do, and is compiled already.
    "$go" -C "$work/previous" run ./ops/upstream apply
    go_previous as-built-then "$work/previous" "$work/previous/build/upstream/optimism" github.com/ethereum-optimism/optimism
  fi
  go_previous built-again "$root" "$upstream/optimism"
}

sdk_from_git() { app esm-from-git module "git+file://$work/repository#$version"; }

build_typescript() {
  sdk_from_git
  (cd "$work/esm-from-git" && node_modules/.bin/esbuild send.ts --bundle --platform=browser --global-name=app --outfile=out/browser.js)
  git clone -q "$work/repository" "$work/clone"
  ops/scripts/sdk.sh install
  archive=$(pack "$work/clone/packages/sdk")
  app commonjs-from-archive commonjs "$archive"
  if [ -d "$work/previous" ]; then
    archive=$(pack "$work/previous/packages/sdk")
    app with-previous-sdk module "$archive" "$sdk_packages/.bin/tsc"
  fi
}

# start_devnet sets urls: the operator's, and those of two chains.
start_devnet() {
  local file=$work/devnet/endpoints.json deadline=$((SECONDS + 300 * ${TEST_PACE:-1}))
  bin/devnet up --free-ports --l2.block-time "${TEST_PACE:-1}" --l1.block-time $((2 * ${TEST_PACE:-1})) --for $((15 * ${TEST_PACE:-1}))m --datadir "$work/devnet" >"$work/devnet.log" 2>&1 &
  until [ -s "$file" ]; do
    kill -0 $! 2>/dev/null && [ $SECONDS -lt $deadline ] || fail "the devnet did not start: $(tail "$work/devnet.log")"
    sleep 0.2
  done
  read -ra urls < <(node -p 'e = require(process.argv[1]); [e.sharedSequencer, e.chains[901].rpc, e.chains[902].rpc].join(" ")' "$file")
}

# sends <what> <command…>
sends() {
  local out
  out=$("${@:2}" "${urls[@]}") && [[ $out =~ (executed|safe)\ in\ slot ]] || fail "$1: expected an executed bundle: $out"
  step "ok: $1"
}

sharedseq_send() { "$work/bin/example" -print "$@" | "$work/bin/sharedseq" bundle send --wait --rpc "$1"; }

follow_guides() {
  local modules=$work/esm-from-git/node_modules
  step "the examples of the guides"
  ops/scripts/npm.sh packages/gateway-e2e # their tools and contracts
  "$modules/.bin/esbuild" packages/sdk/test/pages.ts --bundle --platform=node --log-level=warning --outfile="$work/pages.cjs"
  node --test-reporter=spec "$work/pages.cjs" "$modules"
}

if [ "$1" = examples ]; then
  make_repository
  sdk_from_git
  follow_guides
  exit
fi

if [ "$1" = prepare ]; then
  make_repository
  if git cat-file -e $previous 2>/dev/null; then
    git archive --prefix previous/ $previous | tar -x -C "$work"
  else
    step "SKIPPED: the release $oldest is not in this clone: git fetch --unshallow"
  fi

  build_go >"$work/go.log" 2>&1 &
  building=$!
  build_typescript >"$work/typescript.log" 2>&1 &
  # Both end before a failure removes their files.
  failed=
  wait $! || failed=typescript
  wait $building || failed=go
  [ -z "$failed" ] || fail "building: $(grep -vE '^go: (downloading|added)' "$work/$failed.log")"
  echo "$work" >build/test-clients
  trap - EXIT
  exit
fi

step "starting a devnet"
start_devnet
export PRIVATE_KEY=0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80 # a devnet's first funded account
sends "Go, by go get" "$work/bin/example"
sends "sharedseq, by go install" sharedseq_send
[ "$("$work/bin/sharedseq" --version)" = "sharedseq version $version" ] || fail "sharedseq --version: expected $version"
"$work/bin/sharedseq" status --rpc "${urls[0]}" --node-rpc '' --max-lag 0
"$work/bin/sharedseq" leaders --rpc "${urls[0]}"
sends "Go program of the release before, built again" "$work/bin/built-again"
sends "ES module, from a git URL" node "$work/esm-from-git/out/main.js"
sends "CommonJS, from the archive" node "$work/commonjs-from-archive/out/main.js"
if browser=${CHROMIUM:-$(command -v chromium || command -v chromium-browser || command -v google-chrome)}; then
  (cd "$work/esm-from-git" && sends "in a browser" node browser.mjs "$browser")
else
  step "SKIPPED: the browser bundle was built and not run: install Chromium, or set CHROMIUM to its path"
fi
follow_guides
# Last, and with an account each: these do not wait until the chains have their blocks.
if [ -d "$work/previous" ]; then
  PRIVATE_KEY=0x59c6995e998f97a5a0044966f0945389dc9e86dae88c7a8412f4603b6b78690d sends "Go client of the release before" "$work/bin/as-built-then"
  sends "SDK of the release before" node "$work/with-previous-sdk/out/main.js"
fi
