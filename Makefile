# Targets for people; 'make' alone lists them.

SHELL = /bin/sh
GO ?= go

# What 'make lint' runs, pinned. Go builds each once and keeps it.
GOLANGCI_LINT = github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
ACTIONLINT = github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
# Code that has changed since this commit, release 0.4.0, must also pass .golangci-new.yml and shellcheck.
STYLE_SINCE = 9c51c3ee
LINT_NEW = $(GO) run $(GOLANGCI_LINT) run $(LINTFLAGS) --config '$(CURDIR)/.golangci-new.yml' --new-from-rev $(STYLE_SINCE) ./...

VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
FUZZTIME ?= 20s

# Modules of their own: what they require is nobody's business who uses the packages.
MODULES = deploy/image deploy/kubernetes examples/gorm integration/history integration/web

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-13s %s\n", $$1, $$2 }' Makefile

.PHONY: build
build: ## build bin/lockstepd and bin/lockstepctl
	CGO_ENABLED=0 $(GO) build -trimpath -ldflags '-s -w -X main.version=$(VERSION)' -o bin/ ./cmd/lockstepd ./cmd/lockstepctl

.PHONY: setup
setup: ## install a MariaDB server for the tests if none is found; LOCKSTEP_DB=11.8 or mysql-9.7 installs that version
	@internal/test/setup/setup.sh

.PHONY: programs
programs: setup ## install the other programs that the tests use: MySQL, MariaDB 10.5 and 11.8, mariadb-backup, HAProxy, etcd, ZooKeeper, Consul, Chromium
	@internal/test/setup/programs.sh

# Nothing here reads DWARF, which takes an eighth of the compiler's time.
test test-slow test-checks test-selected test-all demo: export GOFLAGS := -gcflags=all=-dwarf=false $(shell $(GO) env GOFLAGS)

RUNNER = $(GO) run ./internal/test/suite/runner -go '$(GO)' $(if $(PARALLEL),-parallel $(PARALLEL)) $(if $(TESTTIMEOUT),-timeout $(TESTTIMEOUT))
RUNNER += $(if $(FAILFAST),-failfast) $(addprefix -except ,$(EXCEPT))

# Without PACKAGES, 'make test' is for a newcomer. The gate runs what it leaves out.
SERVERS = integration
QUICK = -except internal/test/suite/slow.txt -except internal/test/suite/simulation.txt -servers '$(SERVERS)'

.PHONY: test
test: setup ## run the unit tests, a few simulated runs, and real failovers; needs only MariaDB; RACE=1 adds the race detector
	$(RUNNER) -core $(if $(RACE),-race) $(or $(PACKAGES),$(QUICK))

.PHONY: test-slow
test-slow: setup ## run the core tests of the manual, the deployment files and the tests' own tools
	$(RUNNER) -core $(if $(RACE),-race) -list internal/test/suite/slow.txt

# With -race, as in the gate's later stages, so that those find the packages compiled.
.PHONY: test-checks
test-checks: ## run the quick tests of the manual, the Go API and the simulation's scripts; needs no server
	$(RUNNER) -race -list internal/test/suite/checks.txt

.PHONY: test-selected
test-selected: setup programs ## run the extended tests that CI requires of every change
	LOCKSTEP_LATEST_RELEASE_ONLY=1 $(RUNNER) -race -modules '$(MODULES)' -list internal/test/suite/selected.txt

# On two cores, the simulation's package takes more than the runner's 30 minutes.
test-all: TESTTIMEOUT ?= 90m
.PHONY: test-all
test-all: setup programs ## run all tests with the race detector; PACKAGES='integration monitor/...', RUN=Flashback or SHARD=1/4 runs a part
	$(RUNNER) -race -modules '$(MODULES)' $(if $(RUN),-run '$(value RUN)') $(if $(SHARD),-shard $(SHARD)) $(PACKAGES)

.PHONY: promise
promise: setup programs ## fail the primary of random real clusters at work and check the readiness verdict; SEEDS=1-100
	$(GO) test -count=1 -v -timeout 0 -parallel $(or $(PARALLEL),4) -run '^TestGreenMeansFailover$$' ./integration -seeds '$(or $(SEEDS),1-100)'

VERSIONS ?= 10.5 10.11 11.8 mysql-9.7
.PHONY: integration
integration: ## run the tests against real servers for each of VERSIONS (10.5 10.11 11.8 mysql-9.7, /your/basedir or image:tag)
	@integration/versions.sh $(if $(RUN),-run '$(RUN)') $(VERSIONS)

.PHONY: life
life: ## take one cluster of each of VERSIONS through EVENTS (48) failures and procedures; SEED=N repeats a life; LAYOUT=pair or witness
	@TESTPACKAGES=./integration/life TESTTIMEOUT=0 TESTFLAGS='-events=$(or $(EVENTS),48) -layout=$(LAYOUT) -seed=$(or $(SEED),$(shell date +%s))' \
		integration/versions.sh -run '^TestLife$$' $(VERSIONS)

.PHONY: lint lint-go lint-shell lint-workflow
lint: lint-shell lint-workflow lint-go ## check the formatting, and run go vet, golangci-lint (includes staticcheck), shellcheck and actionlint

lint-shell:
	internal/test/suite/shellcheck.sh $(STYLE_SINCE)

lint-workflow:
	$(GO) run $(ACTIONLINT)

lint-go:
	@bad=$$(gofmt -l .) && if [ -n "$$bad" ]; then echo "not formatted with gofmt:"; echo "$$bad"; exit 1; fi
	$(GO) vet ./...
	$(GO) run $(GOLANGCI_LINT) run $(LINTFLAGS) ./...
	$(LINT_NEW)
	@for m in $(MODULES); do (set -x; cd $$m && $(GO) vet ./... && $(GO) run $(GOLANGCI_LINT) run $(LINTFLAGS) ./... && $(LINT_NEW)) || exit 1; done

.PHONY: fuzz
fuzz: ## run each fuzz target for FUZZTIME (20s)
	@set -e; \
	for file in $$(grep -rl --include='*_test.go' '^func Fuzz' . | sort); do \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' "$$file"); do \
			echo "fuzz $$target in $$(dirname "$$file")"; \
			$(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) "$$(dirname "$$file")"; \
		done; \
	done

.PHONY: bench
bench: setup ## run all benchmarks
	$(GO) test -run '^$$' -bench . -benchmem ./...

DURATION ?= 2m
.PHONY: sim
sim: ## run the simulation for DURATION (2m) or a number of SEEDS, starting at seed FIRST (the current time); SEED=N replays one run; LAYOUT=pair|witness|delayed
	$(GO) test -count=1 -v -timeout 0 -run '^TestInvariants$$' ./internal/test/sim $(if $(LAYOUT),-layout=$(LAYOUT)) $(if $(SEED),-seed=$(SEED),$(if $(SEEDS),-seeds=$(SEEDS),-for=$(DURATION)) -first=$(or $(FIRST),$$(date +%s)))

.PHONY: sim-hashes
sim-hashes: ## hash the monitors' behavior in SEEDS (2000) runs from FIRST (1), to compare two commits; SEED=N prints the hashed trace
	@$(GO) run ./internal/test/sim/hashes $(if $(SEED),-lines -seeds 1 -first $(SEED),-first $(or $(FIRST),1) -seeds $(or $(SEEDS),2000))

.PHONY: sim-pairs
sim-pairs: ## simulate every pair of 25 faults at 41 time offsets: 25,625 runs, about 10 minutes
	$(GO) test -count=1 -v -timeout 0 -run '^TestPairsOfFaults$$' ./internal/test/sim -pairs

.PHONY: sim-model
sim-model: ## exhaustively check all states of small clusters: election, handover, publication, choice of the primary, failover plans (9 minutes)
	$(GO) test -count=1 -v -timeout 0 -run '^(TestModel|TestHandoverModel|TestFollowModel|TestChoiceIsSound|TestEveryFailoverPlan)$$' ./election ./election/leader ./locks ./topology ./internal/planning -exhaustive

.PHONY: sim-mutants
sim-mutants: ## run mutation tests: break one rule in the code at a time and report which invariant detects it
	$(GO) run ./internal/test/sim/mutants

.PHONY: sim-bounds
sim-bounds: ## vary one timing parameter at a time to find the value at which an invariant fails
	$(GO) run ./internal/test/sim/mutants -bounds

.PHONY: demo
demo: setup ## demonstrate failover on a local cluster; KEEP=1 keeps it running
	@echo 'demo: compiling, which takes minutes the first time'
	$(GO) run ./integration/demo $(if $(KEEP),-keep)

.PHONY: lab
lab: setup programs ## inject faults into real clusters and measure the outage; SCENARIO=list|NAME|reboot|power-failure, VERSION=mysql-9.7, REPEAT=3
	$(if $(filter 10.% 11.% 12.% mysql-%,$(VERSION)),internal/test/setup/setup.sh $(VERSION) && LOCKSTEP_DB=$(VERSION)) $(GO) run ./integration/lab -scenario '$(SCENARIO)' -repeat $(or $(REPEAT),1) $(if $(PARALLEL),-parallel $(PARALLEL)) $(LABFLAGS) $(if $(RESULTS),-results $(RESULTS))

.PHONY: site
site: ## build the manual as a searchable site in bin/site, and check its links; installs mkdocs
	@deploy/site/build.sh

.PHONY: clean
clean: ## remove the files that other targets generated in this directory
	rm -rf bin coverage.out

.PHONY: dist
dist: ## build archives, packages and container images for Linux into dist/
	VERSION='$(VERSION)' GO='$(GO)' deploy/dist.sh

.PHONY: image
image: ## build the container image for this machine into dist/, for docker load
	VERSION='$(VERSION)' GO='$(GO)' PACKAGERS= ARCHES="$$($(GO) env GOHOSTARCH)" deploy/dist.sh

.PHONY: test-dist
test-dist: ## check that 'make dist' is reproducible: build in two different environments and compare the bytes
	GO='$(GO)' deploy/reproducible.sh

.PHONY: test-install
test-install: ## install, run, upgrade and remove the packages in a container with systemd
	GO='$(GO)' deploy/install/test.sh

.PHONY: test-deploy
test-deploy: ## run the production tutorial, the Ansible role and the Compose trial in containers; ONLY=tutorial, ansible or compose; FLAVOR=mysql
	GO='$(GO)' deploy/install/deployments.sh $(ONLY)
