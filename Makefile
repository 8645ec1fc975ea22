# Everything that is built goes to bin/ and build/.
.DEFAULT_GOAL := help
SHELL := bash
.SHELLFLAGS := -eu -o pipefail -c

GO ?= go
TOOL := GOWORK=off $(GO) run ./ops/upstream
# Go compiles all dependencies anew for other flags, so every target has those of a release. Yours come after them.
released = $(shell . ops/install/goenv.sh 2>/dev/null; echo "$${$1:-}")
RELEASED_GOFLAGS := $(call released,GOFLAGS)
export GOFLAGS := $(RELEASED_GOFLAGS) $(filter-out $(RELEASED_GOFLAGS),$(shell $(GO) env GOFLAGS))
ifeq ($(origin CC) $(call released,CGO_ENABLED),default 1)
export CC := $(call released,CC)
export CGO_LDFLAGS ?= -static
endif
ifndef CGO_CFLAGS
export CGO_CFLAGS := $(call released,CGO_CFLAGS)
endif
# The version of all programs.
LDFLAGS = $(shell ops/scripts/version.sh ldflags)
PROGRESS := ops/scripts/progress.sh
# Compilers are short-lived, and by default spend a quarter of their time collecting garbage.
COMPILER = GOGC=400 GOMEMLIMIT=2GiB $(PROGRESS) "compiling $(if $(filter %-packages,$@),Go,$@), which takes minutes the first time" $(GO)
COMPILE = $(COMPILER) build -v -ldflags "$(LDFLAGS)" -o $@

.PHONY: help
help: ## list the targets
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 22

.PHONY: upstream
upstream: ## make build/upstream: op-geth, optimism and CometBFT with our patch queues
	@$(PROGRESS) "downloading, verifying and patching op-geth, optimism and CometBFT" env $(TOOL) apply

.PHONY: patches
patches: ## write the patch queues from edited trees in build/upstream
	@$(TOOL) capture op-geth sessions.patch
	@$(TOOL) capture optimism queue.patch
	@$(TOOL) capture cometbft queue.patch

.PHONY: geth-changes geth-hunks
geth-changes: upstream ## go-ethereum's changes since the release that was last read, in code that we link and do not follow (RELEASE=latest)
	@$(TOOL) unread $(or $(RELEASE),latest)
geth-hunks: ## its changes to a file since op-geth's base, with the lines that pick them (FILE=core/blockchain.go)
	@$(TOOL) hunks $(or $(FILE),$(error make geth-hunks: expected FILE=<path in go-ethereum>))

.PHONY: tidy
tidy: ## go mod tidy, with op-geth in go-ethereum's place
	@ops/scripts/tidy.sh

.PHONY: contracts
contracts: ## compile upstream's contracts and ours to build/contracts
	@GOWORK=off $(PROGRESS) "contracts: downloading compilers and sources, and compiling" $(GO) run ./packages/contracts-bedrock/cmd/build -out build/contracts

.PHONY: dev-contracts
dev-contracts: # only those of the network for tests; they are copied from build/contracts if that is current
	@GOWORK=off $(PROGRESS) "contracts: downloading compilers and sources, and compiling" $(GO) run ./packages/contracts-bedrock/cmd/build -out build/contracts -dev build/dev-contracts

# solc keeps one core busy for minutes, so Go compiles beside it. Programs that carry the contracts are linked afterwards.
SIDE_BY_SIDE = $(MAKE) --no-print-directory $(if $(findstring jobserver,$(MAKEFLAGS)),,-j 2)
BESIDE_CONTRACTS = $(SIDE_BY_SIDE) contracts
.PHONY: contracts-and-go devnet-packages
contracts-and-go:
	+@$(BESIDE_CONTRACTS) devnet-packages
devnet-packages: upstream
	@$(COMPILER) list -v -export ./op-e2e/cmd/devnet >/dev/null

.PHONY: build
build: $(if $(shell command -v npm),contracts-and-go) bin/op-node bin/op-geth bin/devnet bin/op-shared-sequencer ## build bin/op-node, bin/op-geth, bin/devnet and bin/op-shared-sequencer

.PHONY: bin/op-node bin/op-geth bin/devnet bin/op-shared-sequencer
bin/op-node: upstream
	@$(COMPILE) ./op-node/cmd
bin/op-geth: upstream
	@$(COMPILE) github.com/ethereum/go-ethereum/cmd/geth
bin/devnet: upstream # with the contracts, if they are built: then it needs no checkout
	@carried=$$(GOWORK=off $(GO) run ./op-e2e/genesis/carry build/contracts build/carried); \
	$(COMPILE) $$carried ./op-e2e/cmd/devnet
bin/op-shared-sequencer: upstream # likewise, with the contracts that its commands deploy
	@carried=$$(GOWORK=off $(GO) run ./op-e2e/genesis/carry build/contracts build/carried/cli); \
	$(COMPILE) $$carried ./op-shared-sequencer/cmd

.PHONY: dev dev-packages bin/sharedseq-dev
dev: ## run two rollups that mine on demand, for testing apps (ARGS="--help" for options)
	+@$(SIDE_BY_SIDE) bin/sharedseq-dev
	bin/sharedseq-dev $(ARGS)
dev-packages: upstream
	@$(COMPILER) list -v -export ./internal/dev/cmd/... >/dev/null
bin/sharedseq-dev: dev-contracts dev-packages # with its genesis state, so that it needs no files
	@genesis=$$($(GO) run ./internal/dev/cmd/pack build/dev-contracts/forge-artifacts build/dev-genesis); \
	$(COMPILE) $$genesis ./internal/dev/cmd/sharedseq-dev

PREFIX ?= /usr/local

.PHONY: install
install: build ## install the programs in PREFIX=/usr/local, as root also systemd units
	@ops/install/licences.sh build/licences
	@PROGRAMS=$(CURDIR)/bin LICENCES=$(CURDIR)/build/licences ops/install/install.sh $(abspath $(PREFIX))

# Earlier versions have advisories, or a fault in the compiler. Go downloads this one if yours is older.
RELEASE_GO ?= $(shell printf '%s\n' go1.26.12 $(firstword $(shell $(GO) env GOVERSION)) | sort -V | tail -1)

.PHONY: advisories
advisories: upstream ## govulncheck, with a pinned database, on all released modules and the Go of releases (RELEASE_GO=go1.26.8)
	@$(GO) run ./ops/advisories $(RELEASE_GO)

.PHONY: dist
dist: upstream contracts ## make build/dist: archives, Debian packages and npm packages for amd64 and arm64, with their sums (ARCH=amd64)
	@GOTOOLCHAIN=$(RELEASE_GO) ops/install/dist.sh $(ARCH)

.PHONY: dist-npm
dist-npm: ## make only the npm packages, in build/npm: the SDK, and the network for tests for this machine (PLATFORMS="linux/amd64 darwin/arm64")
	+@$(SIDE_BY_SIDE) dev-contracts dev-packages
	@rm -rf build/npm
	@ops/install/npm.sh build/dev-contracts build/npm $(PLATFORMS)

.PHONY: dist-check
dist-check: upstream contracts ## make it twice, the second time in another folder, and compare (ARCH=amd64)
	@GOTOOLCHAIN=$(RELEASE_GO) ops/install/check.sh $(ARCH)

# How many operators agree on the slots of a devnet; 1 sequences alone.
OPERATORS ?= 1
# RETH is the path of an op-reth, which devnets and benchmarks then run. The project does not build one.
RETH_FLAG = $(if $(RETH),--op-reth $(RETH))

.PHONY: devnet
devnet: contracts-and-go bin/devnet bin/op-geth $(if $(findstring stock,$(ARGS)),stock-geth) ## run L1 and two rollups with the shared sequencer (OPERATORS=4 RETH=<path of op-reth>; ARGS="--help" for options)
	bin/devnet up --operators $(OPERATORS) $(RETH_FLAG) $(ARGS)

.PHONY: demo build/demo
demo: ## show atomic bundles and synchronous calls over two rollups, up to safe blocks on L1 (OPERATORS=4 RETH=<path of op-reth>)
	+@$(BESIDE_CONTRACTS) build/demo
	$(if $(findstring stock,$(ARGS)),+@$(MAKE) --no-print-directory stock-geth)
	build/demo demo --operators $(OPERATORS) $(RETH_FLAG) $(ARGS)
build/demo: upstream # bin/devnet without its benchmarks and drills
	@$(COMPILE) $(lastword $(filter -tags=%,$(GOFLAGS))),demo ./op-e2e/cmd/devnet

.PHONY: rehearsal
rehearsal: upstream contracts ## take two stock chains through docs/adopting.md, to a set with a challenger (PAUSE=1 waits before each command)
	@ops/scripts/rehearsal.sh

.PHONY: check
check: upstream contracts ## before a commit: build, vet, lint what changed, quick tests (BASE=HEAD)
	@ops/scripts/check.sh $(BASE)

.PHONY: test-quick
test-quick: upstream ## test the core in a few minutes: slots, consensus, signing and storage
	@ops/scripts/quick.sh

# The stages are in ops/testrun/stages.go.
.PHONY: test test-more test-all bin/testrun
test: bin/testrun ## test every feature, with logs in build/test (ONLY="sdk system/TestKill"; ARGS=-required adds test-more; TEST_PACE=2 on a slow machine)
	@bin/testrun $(ARGS) $(ONLY)
test-more: bin/testrun ## the rest of what CI requires: lint, the race detector, 400 seeds of the simulation and the other devnets
	@bin/testrun -more $(ARGS) $(ONLY)
test-all: bin/testrun ## both, and packages, containers, browsers, earlier releases and chaos (ARGS=-list names the stages)
	@bin/testrun -all $(ARGS) $(ONLY)
bin/testrun: upstream
	@$(GO) build -o $@ ./ops/testrun

STAGES := $(addprefix test-,contracts unit alerts op-geth sdk dev tokens forks gateway apps clients system statuspage site compose install)
.PHONY: $(STAGES) test-mixed test-mutations test-reth test-upstream fuzz-smoke
$(STAGES): test-%: bin/testrun
	@bin/testrun $(ARGS) $*
test-contracts: ## forge tests of our contracts
test-unit: ## unit tests in full, the concurrent ones also with the race detector
test-alerts: ## test the alerts with promtool
test-op-geth: ## our tests of the patched op-geth, and upstream's of every package that we change
test-sdk: ## tests of the TypeScript SDK, with a real devnet
test-dev: ## Hardhat and Vitest suites outside of the checkout, on the network for tests from its npm packages
test-tokens: ## forge tests and invariants of the SDK's wrapper for existing tokens
test-forks: ## the manual's swap on Uniswap, between forks of a devnet and an anvil
test-gateway: ## cast, forge, ethers, viem in Chromium, a Safe and an EntryPoint call another rollup
test-apps: ## Alto, Uniswap's V4Quoter, wagmi, Ponder and Subsquid use another rollup, and a developer debugs
test-clients: ## Go and TypeScript programs outside of the checkout, also of earlier releases, install and send bundles
test-system: ## system tests: real L1, engines, contracts and op-supernode verification
test-statuspage: ## the status page in Chromium, on a devnet of four operators (UPDATE_SCREENSHOT=1 writes docs/images)
test-site: ## build the site, test its checks, and try its diagrams and search in Chromium
test-compose: ## a devnet in containers, up, checked and down
test-install: ## install, upgrade from the last release (or PREVIOUS=<release or commit>) and remove the package on plain Debian
test-mixed: bin/testrun ## operators of the last release (or PREVIOUS=<release or commit>) and of this commit in one set
	@bin/testrun $(ARGS) system/TestMixedVersions
test-mutations: upstream contracts ## seeded tests fail without each defence of the wallets' queue and of sketches (ARGS=<names>)
	@$(GO) run ./ops/mutations $(ARGS)
test-reth: bin/testrun ## the engines' conformance suite, and system tests of unpatched clients, on your op-reth (RETH=<path>)
	@bin/testrun -reth "$(or $(RETH),$(error make test-reth: expected RETH=<path of an op-reth>))" $(ARGS) $(ONLY)
fuzz-smoke: bin/testrun ## a few inputs to each fuzz target, every decoder's among them
	@bin/testrun $(ARGS) fuzz
test-upstream: upstream
	$(GO) test ./ops/...

.PHONY: docs
docs: upstream ## write the tables of docs/*.md that come from the code
	$(GO) test -count 1 -run TestGenerated ./ops/docs -args -update
	$(GO) test -count 1 -run TestDocument ./op-node/flags -args -update

.PHONY: site site-serve test-examples
site: ## build the manual as a website in build/site (SITE_BASE=/path/ to host it below a path)
	@ops/scripts/site.sh
site-serve: site ## build it, and serve it on this machine
	@node packages/site/dist/main.js serve
test-examples: bin/sharedseq-dev ## only that part of test-clients which follows the README's example, the tutorial and the guide to synchronous calls
	@ops/clients/test.sh examples

# A devnet in containers. Only the settings that are given are passed on: the others are those of the devnet that is there,
# or the defaults of `bin/devnet compose up --help`.
compose_setting = $(if $(and $($2),$(filter-out file,$(origin $2))),DEVNET_COMPOSE_$1='$($2)')
COMPOSE = $(foreach name,CHAINS DEPENDENCY_SETS OPERATORS FOLLOWERS BLOCK_TIME PORT_BASE PROJECT TAG,$(call compose_setting,$(name),$(name))) \
	$(call compose_setting,OP_RETH_IMAGE,RETH_IMAGE) bin/devnet compose

.PHONY: images
images: upstream contracts ## build the images op-shared-sequencer/{op-node,op-geth,op-batcher,op-proposer,devnet}:dev
	@ops/scripts/docker.sh ops/docker/images.sh build

.PHONY: images-check
images-check: upstream contracts ## build everything in the images twice, and compare
	@ops/scripts/docker.sh ops/docker/images.sh check

.PHONY: devnet-check
devnet-check: bin/devnet
	@$(COMPOSE) check $(ARGS)

.PHONY: devnet-up
devnet-up: devnet-check contracts images ## run a devnet in containers, or resume it (CHAINS=2 DEPENDENCY_SETS=901+902,903 OPERATORS=4 FOLLOWERS=2 BLOCK_TIME=2 PORT_BASE=18500 PROJECT=sharedseq RETH_IMAGE=<image> ARGS="--help")
	@$(COMPOSE) up $(ARGS)

.PHONY: devnet-status
devnet-status: bin/devnet ## its containers, operators, heads and next leaders
	@$(COMPOSE) status

.PHONY: devnet-logs
devnet-logs: bin/devnet ## what its containers log (SERVICES="op1-node l1" ARGS=--follow)
	@$(COMPOSE) logs $(ARGS) $(SERVICES)

.PHONY: devnet-smoke
devnet-smoke: bin/devnet ## check it: heads on time, bundles, an operator killed and back: build/reports/compose.json
	@$(COMPOSE) smoke $(ARGS)

.PHONY: devnet-bundle
devnet-bundle: bin/devnet bin/op-shared-sequencer ## send it a bundle over its chains, and wait until it is executed
	@bundle=$$($(COMPOSE) bundle) && bin/op-shared-sequencer bundle send --wait --rpc "$$($(COMPOSE) rpc)" <<<"$$bundle"

.PHONY: devnet-add-operator
devnet-add-operator: bin/devnet ## take another operator into its set while it runs
	@$(COMPOSE) add-operator

.PHONY: devnet-add-chain
devnet-add-chain: bin/devnet ## sequence another chain with the others while it runs
	@$(COMPOSE) add-chain

.PHONY: devnet-stop
devnet-stop: bin/devnet ## stop its containers; devnet-up goes on with them
	@$(COMPOSE) stop

.PHONY: devnet-down
devnet-down: bin/devnet ## remove its containers, volumes and files
	@$(COMPOSE) down

# Seeds of the simulation, 0 to SEEDS-1. SEED=n replays one and prints what happened.
SEEDS ?= 2000

.PHONY: sim
sim: upstream ## simulate operators from SEEDS=2000 seeds: crashes, lies, partitions, reorgs (SEED=n replays one)
	$(GO) test -count 1 -timeout 0 -run 'TestSim$$' ./op-shared-sequencer/sim $(if $(SEED),-v -args -seed $(SEED),-args -seeds $(SEEDS))

.PHONY: byzantine
byzantine: upstream ## one of four operators lies on the wire, for SEEDS=20 seeds of about a minute (SEED=n repeats one, TACTICS=<regexp>)
	$(GO) test -count 1 -timeout 0 -parallel 2 -run TestDishonestOperator ./op-shared-sequencer/rotation/cometbft $(if $(SEED),-v) \
		-args $(if $(SEED),-seed $(SEED),-wire-seeds $(if $(filter-out file,$(origin SEEDS)),$(SEEDS),20)) -wire-tactics '$(TACTICS)'

# PROGRAMS is a directory with the op-node, op-geth and op-batcher to run instead of this tree's.
CHAOS_FLAGS = $(if $(SEED),--seed $(SEED)) $(if $(filter-out file,$(origin SEEDS)),--seeds $(SEEDS)) $(if $(MINUTES),--minutes $(MINUTES)) \
	$(if $(FAULTS),--faults $(FAULTS)) $(if $(ENGINES),--engines $(ENGINES)) $(if $(PROGRAMS),--programs $(PROGRAMS))

.PHONY: chaos
chaos: contracts bin/devnet $(if $(filter stock,$(ENGINES)),stock-geth) ## real processes under a seed's faults, beside upstream's sequencer (SEED=n SEEDS=n MINUTES=n OPERATORS=4 FAULTS=kill,reorg ENGINES=stock RETH=<path>): build/reports/chaos.json
	@$(if $(PROGRAMS),,ops/scripts/programs.sh op-node op-geth op-batcher faulty-leader)
	bin/devnet chaos --operators $(OPERATORS) $(strip $(RETH_FLAG) $(CHAOS_FLAGS) $(ARGS))

.PHONY: soak
soak: contracts bin/devnet $(if $(filter stock,$(ENGINES)),stock-geth) ## ever new visitors use a set, whose processes must not grow with them (MINUTES=5 ENGINES=stock RETH=<path>): build/reports/soak.json
	@$(if $(PROGRAMS),,ops/scripts/programs.sh op-node op-geth op-batcher)
	bin/devnet soak $(strip $(RETH_FLAG) $(CHAOS_FLAGS) $(ARGS))

.PHONY: drill
drill: contracts bin/devnet ## kill leaders of four operators, and op-conductor's, and compare: build/reports/drill.json
	@ops/scripts/stock.sh op-conductor op-node op-geth
	bin/devnet drill $(ARGS)

.PHONY: judge
judge: contracts bin/devnet ## valid and invalid messages within and between dependency sets, against op-supernode (MINUTES=5 SEED=1): build/reports/judge.json
	@ops/scripts/stock.sh op-supernode
	bin/devnet judge --minutes $(or $(MINUTES),5) $(if $(SEED),--seed $(SEED)) --draw-sets --op-supernode build/stock/op-supernode $(ARGS)

.PHONY: bench-agreement
bench-agreement: upstream ## commit latency of four operators 25 ms apart: build/reports/latency.json
	@mkdir -p build/reports
	$(GO) test -count 1 -run TestLatencyReport -v ./op-shared-sequencer/rotation/cometbft -args -report $(CURDIR)/build/reports/latency.json

.PHONY: bench-latency
bench-latency: contracts bin/devnet ## what users of four operators wait for, from sending to agreement: build/reports/userlatency.json
	bin/devnet latency $(ARGS)

ENGINE_FLAGS = $(if $(ENGINES),--engines $(ENGINES)) $(RETH_FLAG)
ENGINE_PROGRAM = $(if $(filter stock,$(ENGINES)),stock-op-geth,op-geth)

.PHONY: bench-abuse
bench-abuse: contracts bin/devnet ## users beside strangers' junk, and three times too many users: build/reports/abuse.json (ENGINES=stock RETH=<path> ONLY=once,overload)
	@ops/scripts/programs.sh op-node op-batcher $(ENGINE_PROGRAM)
	bin/devnet abuse $(ENGINE_FLAGS) $(if $(ONLY),--only '$(ONLY)') $(ARGS)

.PHONY: bench-mixes
bench-mixes: contracts bin/devnet ## loads that seeds draw, two minutes each: build/reports/mixes.json (SEED=1 SEEDS=20 ENGINES=stock RETH=<path>)
	@ops/scripts/programs.sh op-node op-batcher $(ENGINE_PROGRAM)
	bin/devnet mixes $(ENGINE_FLAGS) $(if $(SEED),--seed $(SEED)) --seeds $(if $(filter-out file,$(origin SEEDS)),$(SEEDS),20) $(ARGS)

.PHONY: bench-dev
bench-dev: bin/sharedseq-dev ## the network for tests beside anvil: start, idle CPU, writes and reverts
	$(GO) test -run '^$$' -bench BesideAnvil -benchtime 1x ./internal/dev/command

.PHONY: bench-disk
bench-disk: contracts bin/devnet ## growth of each store once pruning has begun, and of an idle operator's log
	@ops/scripts/disk.sh stores
	@ops/scripts/disk.sh log

.PHONY: bench-age
bench-age: upstream ## start, memory and slots of a node with full stores, beside a new one (CHAINS=2,29); needs 16 GB in TMPDIR
	@ops/scripts/age.sh $(or $(CHAINS),2 29)

.PHONY: bench-encrypted
bench-encrypted: upstream ## an operator's processor time for 100 encrypted bundles, and for a key
	$(GO) test -run '^$$' -bench . -benchtime 10x -count 3 -cpu 1 ./op-shared-sequencer/lane
	$(GO) test -run '^$$' -bench . -benchtime 1x -cpu 1 ./op-shared-sequencer/lane/keygen

.PHONY: bench-executor
bench-executor: upstream ## messages verified per second over ten million logs: build/reports/executor.json
	@mkdir -p build/reports
	$(GO) test -count 1 -timeout 60m -run 'TestReport$$' -v ./op-shared-sequencer/executor -args -report $(CURDIR)/build/reports/executor.json $(ARGS)

.PHONY: race
race: upstream contracts ## system tests under the race detector; only accesses of ours count
	@ops/scripts/race.sh $(ARGS)

.PHONY: stock-geth
stock-geth: upstream
	@ops/scripts/stock.sh op-geth

.PHONY: stock
stock: upstream ## build upstream's op-node and op-geth (with the rules of upgrades only) to build/stock, for benchmarks
	@ops/scripts/stock.sh

# docs/benchmarks.md explains the variables.
.PHONY: bench
bench: upstream contracts ## measure beside stock: build/reports/bench.json (RETH=<path> RETH_BUILD=<text> PREVIOUS=<release> ONLY=client ROUNDS=3 QUICK=1 PROFILE=1)
	@ops/scripts/bench.sh

.PHONY: bench-page
bench-page: upstream ## write its figures to README.md and docs/benchmarks.md
	@. ops/install/goenv.sh && $(GO) run ./op-e2e/bench/page -write .

.PHONY: bench-session
bench-session: upstream contracts ## small benchmarks of sessions against stock, as ratios of one run
	$(GO) test -run '^$$' -bench . -benchtime 5x ./op-e2e/bench ./op-node/mends/...

.PHONY: bench-storing
bench-storing: upstream ## storing a block of 60 Mgas beside running it, on our op-geth and stock's (BLOCKS=200 ONLY='^op-geth/slots')
	@ops/scripts/programs.sh op-geth stock-op-geth
	. ops/install/goenv.sh && $(GO) test -run '^$$' -bench 'Storing/$(ONLY)' -benchtime $(or $(BLOCKS),200)x -timeout 2h ./op-e2e/bench/storing

.PHONY: fuzz
fuzz: upstream ## a short run of each fuzz target (FUZZTIME=10s), and property tests with new seeds
	@ops/scripts/fuzz.sh $(or $(FUZZTIME),10s)
	$(GO) test -count 1 $$(grep -rl testflags/sameseed --include='*_test.go' client op-* ops | xargs dirname | sort -u | sed 's|^|./|') -args -rapid.seed=0 -rapid.checks=1000

.PHONY: lint
lint: upstream ## check all code: golangci-lint with .golangci.yaml, gofmt, go vet, tsc
	@ops/scripts/lint.sh
	@ops/scripts/sdk.sh build:test

.PHONY: clean
clean: ## remove what was built
	rm -rf bin build packages/sdk/{node_modules,contracts,dist,dist-test} packages/site/{node_modules,dist}
