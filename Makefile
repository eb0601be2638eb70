# Two commands matter: make demo, make test. Both do all their set-up.
SHELL   := /bin/bash
GO      ?= go
VERSION ?=
LDFLAGS := -s -w $(if $(VERSION),-X main.version=$(VERSION))
# Left out are gRPC's pages for debugging, for which the linker keeps every method of the
# program: a quarter of its size. go install works without the tag, too.
TAGS    := grpcnotrace
BIN     := bin/requeen
PREFIX  ?= /usr/local
# The hosts' architectures, for which make install builds the program too. HOSTS= leaves that out.
HOSTS   ?= amd64 arm64
NATIVE   = $(filter linux-%,$(shell $(GO) env GOOS)-$(shell $(GO) env GOARCH))
OTHERS   = $(filter-out $(NATIVE),$(HOSTS:%=linux-%))
# Where shells look for completion. Debian's zsh has a directory of its own below /usr. Below /usr/local fish
# looks only if XDG_DATA_DIRS names that; the administrator's directory is always read.
BASH_COMPLETION := $(PREFIX)/share/bash-completion/completions/requeen
ZSH_COMPLETION  := $(PREFIX)/share/zsh/$(if $(and $(filter /usr,$(PREFIX)),$(wildcard /etc/debian_version)),vendor-completions,site-functions)/_requeen
FISH_COMPLETION := $(if $(filter /usr/local,$(PREFIX)),/etc/fish/completions,$(PREFIX)/share/fish/vendor_completions.d)/requeen.fish

.PHONY: build helpers package man install demo recording bench fmt clean go-version tools lab-tools chromium
.PHONY: test unit simulate scripts enumerations race lint lint-tools browser-test test-lab torture

# requeen is linked with the digests of the small programs for hosts, so those are built first.
SMALL = $(NATIVE)
install helpers: SMALL = $(NATIVE) $(OTHERS)
BUILD_SMALL = digests=$$(GO='$(GO)' internal/packaging/host-programs.sh $(dir $(BIN)) $(SMALL))
BUILD = CGO_ENABLED=0 $(GO) build -trimpath -tags $(TAGS) -ldflags "$(LDFLAGS) $$digests"
build: go-version
	$(BUILD_SMALL) && $(BUILD) -o $(BIN) ./cmd/requeen

# The programs for hosts of other systems than this machine's, beside its own.
helpers: build
	$(BUILD_SMALL) && for other in $(OTHERS); do GOOS=linux GOARCH=$${other#*-} $(BUILD) -o $(BIN)-$$other ./cmd/requeen || exit; done

# What people install, in dist/: see internal/packaging/build.sh.
package: go-version
	@VERSION='$(VERSION)' internal/packaging/build.sh '$(TAGS)' '-s -w'

man: build
	$(BIN) man -out bin/man

# The program, its man pages, and the completion of bash, zsh and fish. Everybody may read them, whatever root's umask.
READABLE := umask 022;
install: helpers
	install -D -m 755 $(BIN) $(DESTDIR)$(PREFIX)/bin/requeen
	rm -f $(DESTDIR)$(PREFIX)/lib/requeen/requeen-{,host-}linux-*
	for small in $(SMALL:%=requeen-host-%); do install -D -m 755 $(dir $(BIN))$$small $(DESTDIR)$(PREFIX)/lib/requeen/$$small || exit; done
	for other in $(OTHERS); do install -D -m 755 $(BIN)-$$other $(DESTDIR)$(PREFIX)/lib/requeen/requeen-$$other || exit; done
	$(READABLE) $(BIN) man -out $(DESTDIR)$(PREFIX)/share/man/man1
	@$(READABLE) mkdir -p $(dir $(DESTDIR)$(BASH_COMPLETION) $(DESTDIR)$(ZSH_COMPLETION))
	$(READABLE) $(BIN) completion bash > $(DESTDIR)$(BASH_COMPLETION)
	$(READABLE) $(BIN) completion zsh > $(DESTDIR)$(ZSH_COMPLETION)
	@$(READABLE) mkdir -p $(dir $(DESTDIR)$(FISH_COMPLETION)) || echo "without root there is no completion for fish"
	$(READABLE) [ ! -w $(dir $(DESTDIR)$(FISH_COMPLETION)) ] || $(BIN) completion fish > $(DESTDIR)$(FISH_COMPLETION)
	@echo "installed in $(DESTDIR)$(PREFIX)"

# The language and the modules need this Go; an older one fails with errors
# that do not say so.
go-version:
	@command -v $(GO) >/dev/null || { echo "Go is not installed: install Go 1.26 or newer (see go.dev/doc/install)."; exit 1; }
	@v=$$($(GO) env GOVERSION | sed 's/^go//'); want=$$(sed -n 's/^go //p' go.mod); \
	  [ "$$(printf '%s\n%s\n' "$$want" "$$v" | sort -V | head -n 1)" = "$$want" ] || \
	  { echo "Go $$v is too old: go.mod asks for $$want. Install a newer Go (see go.dev/doc/install)."; exit 1; }

demo: build
	@internal/lab/demo.sh $(BIN)

# The demo as an animated picture, for the README.
recording: build
	$(GO) run ./internal/lab/record -out internal/lab/demo.svg -- internal/lab/demo.sh $(BIN)

# The tags of the tests: none for the quick suite, slow for what takes minutes, lab for real swarms, and
# torture, with one of those, for rare cases that .ci/run has no time for. A tag adds files and leaves out none.
ALL_TAGS := slow,lab,torture

# Tests, the programs that they build and the linter compile with the same flags, so each package is compiled
# once, also for another clone. Without debugging information, compiling and linking take less time.
MODULE := github.com/requeen/requeen
NO_LAB := test simulate scripts enumerations race lint lint-tools browser-test torture-1 torture-2
$(NO_LAB) test-lab torture-%: export CGO_ENABLED = 0
$(NO_LAB) test-lab torture-%: export GOFLAGS := $(GOFLAGS) -trimpath -buildvcs=false -gcflags=$(MODULE)/...=-dwarf=false
# Collecting memory less often saves a fifth of the work. Not in labs, which measure the program's memory.
$(NO_LAB): export GOGC = 400
lint: export GOMEMLIMIT = 6GiB
# The linter vets. go's record of what passed is not kept (-count=1): for it go looks up each file that a
# test opened, a third of the whole time.
TEST = $(GO) test -vet=off -count=1

# Tests run the real restic and sqlite3. Programs that this machine lacks are unpacked here.
TOOLS := $(CURDIR)/.cache/tools
$(NO_LAB): export PATH := $(PATH):$(TOOLS)/bin
tools:
	@internal/testing/tools.sh '$(TOOLS)' restic sqlite3

apt_install = { apt-get update -q; DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -y -q --no-install-recommends $(1); }

# The hosts of a lab see this machine's /usr/bin, so for them the programs are installed.
lab-tools:
	@[ "$$(id -u)" = 0 ] || { echo "A lab needs root. The tests that need none: make test"; exit 1; }
	@{ command -v restic && command -v sqlite3; } >/dev/null || $(call apt_install,restic sqlite3)

# The pattern for the tests in some files.
tests_in = ^($(shell grep -Eho '^func (Test|Fuzz|Example)\w*' $(1) | cut -c6- | paste -sd'|'))$$

# ONLY_SLOW runs the tests of the files with the tag, so that .ci/run does not run the quick ones twice.
SLOW_TAGS := slow
SLOW_FILES = $(shell grep -rlxE --include='*_test.go' '//go:build slow$(if $(findstring torture,$(SLOW_TAGS)),( && torture)?)' .)
SLOW_PACKAGES = $(sort $(dir $(SLOW_FILES)))
ONLY_SLOW = -tags $(SLOW_TAGS) -run '$(call tests_in,$(SLOW_FILES))'
# The slow tests of these packages start processes by the thousand, and run before the labs. Those of
# the others only compute, and run beside the labs, which mostly wait.
SCRIPTED := ./internal/world/host/% ./internal/cli/%

# The tests sync thousands of small files, which is quick in memory. TMPDIR names another place.
MEMORY = $(shell [ -w /dev/shm ] && ! grep -q ' /dev/shm .*noexec' /proc/mounts && \
  [ "$$(df -Pk /dev/shm | awk 'END { print $$4 }')" -gt 2000000 ] && echo /dev/shm)
IN_MEMORY = TMPDIR=$(or $(TMPDIR),$(MEMORY),/tmp)

# Linking the test programs is a third of the work, so link.sh keeps them. Some packages mostly wait, so more of them
# run at once than there are processors. The simulator takes longest, and starts first.
# For the tests of one package: make test PACKAGES=./plan
PACKAGES ?= ./internal/testing/simulator ./...
QUICK_TESTS = $(IN_MEMORY) RQ_LINKED='$(LINKED)' $(TEST) -toolexec "'$(CURDIR)/internal/testing/link.sh'" \
  -p 6 -parallel 8 -timeout 30m $(PACKAGES)
LINKED = $(shell $(GO) env GOCACHE)/requeen-tests
test: go-version tools
	$(QUICK_TESTS)
unit: test

# Random sequences of events on new seeds. To repeat a run: make simulate SEED=1 SEQUENCES=200
simulate: go-version
	$(GO) test -vet=off -c -ldflags '-s -w' -o bin/simulator.test ./internal/testing/simulator
	@$(IN_MEMORY) internal/testing/simulate.sh '$(CURDIR)/bin/simulator.test' '$(CURDIR)/bin/simulate'

SCRIPT_TESTS = $(TEST) $(ONLY_SLOW) -p 2 -parallel 8 -timeout 1h $(filter $(SCRIPTED),$(SLOW_PACKAGES))
scripts: go-version tools
	@$(SCRIPT_TESTS)

# Of the largest enumerations a sample. All, as in make torture: make enumerations RQ_SAMPLE=
RQ_SAMPLE ?= 1
ENUMERATION_TESTS = $(IN_MEMORY) $(TEST) $(ONLY_SLOW) -p 3 -timeout 2h $(filter-out $(SCRIPTED),$(SLOW_PACKAGES))
enumerations: go-version tools
	@RQ_SAMPLE=$(RQ_SAMPLE) $(ENUMERATION_TESTS)

# The quick tests of the packages that start goroutines, with the race detector. It is no part of make
# test: everything is compiled a second time for it.
CONCURRENT := $$(grep -rlE --include='*.go' --exclude='*_test.go' '^\s*go \w|\.Go\(|AfterFunc\(|parallel\.[A-Z]' . | xargs -n 1 dirname | sort -u)
race: go-version tools
	@command -v "$$($(GO) env CC)" >/dev/null || { echo "The race detector needs a C compiler. Install one: sudo apt-get install gcc libc6-dev"; exit 1; }
	CGO_ENABLED=1 $(IN_MEMORY) $(TEST) -race -timeout 60m $(CONCURRENT)

GOLANGCI   := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
ACTIONLINT := github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
# go run asks the module proxy each time, unless the proxy is the cache of modules.
OFFLINE = GOPROXY='file://$(shell $(GO) env GOMODCACHE)/cache/download'

# The downloads of make lint, if any are missing. The linter needs the history back to the commit in .golangci.yml.
lint-tools: go-version
	@since=$$(sed -n 's/.*new-from-rev: //p' .golangci.yml); git cat-file -e "$$since^{commit}" 2>/dev/null || git fetch --quiet --unshallow || \
	  { echo "make lint compares with commit $$since, which this clone lacks. Fetch the whole history: git fetch --unshallow"; exit 1; }
	@internal/testing/tools.sh '$(TOOLS)' shellcheck
	@$(GO) list -deps -test -tags $(ALL_TAGS) ./... >/dev/null
	@for linter in $(GOLANGCI) $(ACTIONLINT); do $(OFFLINE) $(GO) run -n $$linter >/dev/null 2>&1 || \
	  output=$$($(GO) run -n $$linter 2>&1) || { echo "$$output"; exit 1; }; done

# What is new since the commit in .golangci.yml, tests too.
lint: lint-tools
	internal/lab/shellcheck.sh
	$(OFFLINE) $(GO) run $(GOLANGCI) run --allow-parallel-runners --build-tags $(ALL_TAGS) ./...
	$(OFFLINE) $(GO) run $(ACTIONLINT) -shellcheck= -pyflakes= -ignore 'label "swarm" is unknown' .github/workflows/*.yml examples/*/.[a-z]*/workflows/*.yml

# Real swarms on this machine: needs root, installs the packages it lacks, and
# fails (never skips) where a lab can't be made.
LAB_PACKAGES := $(addprefix ./internal/lab/,scenario objectstore filesystems)
test-lab: go-version lab-tools
	@mkdir -p bin
	@set -o pipefail; $(TEST) -tags lab -p 2 -parallel 4 -timeout 75m -v $(LAB_PACKAGES) 2>&1 | tee bin/lab.log || \
	  { internal/lab/failures.sh bin/lab.log; exit 1; }

# Every test, with the cases, kill points and engines that RQ_SEED draws. Each test belongs to one part, and a part
# takes less than an hour on two cores. To run one: make torture PART=3
SCENARIO_PARTS := 3 4 5 6 7 8
PARTS := 1 2 $(SCENARIO_PARTS)
torture: go-version
	$(if $(filter-out $(PARTS),$(PART)),$(error PART must be one of $(PARTS)))
	@$(MAKE) --no-print-directory -j1 -k $(addprefix torture-,$(or $(PART),$(PARTS)))
torture-%: export RQ_SEED ?= 1

# The quick tests, the scripts, and the tests that need a lab or a browser but are no scenarios.
LAB_FILES = $(shell grep -rlE --include='*_test.go' --exclude-dir=scenario '^//go:build (.*lab|torture)' .)
torture-1: tools lab-tools chromium
	$(QUICK_TESTS)
	@RQ_TORTURE=1 $(SCRIPT_TESTS)
	@RQ_TORTURE=1 $(TEST) -tags $(ALL_TAGS) -p 1 -timeout 1h -run '$(call tests_in,$(LAB_FILES))' $(sort $(dir $(LAB_FILES)))

torture-2: SLOW_TAGS := slow,torture
torture-2: tools
	@$(ENUMERATION_TESTS)

# The scenarios are dealt out to the other parts in turn, so a new one needs no entry here. The longest come first, so
# that they spread evenly and none runs alone at the end. Some need micromamba, for programs of conda-forge.
LONGEST := TestRecoveryOn28 TestRealPrograms TestRecoveryOn20 TestThreeManagers TestRoundTrip TestMonth TestScheduleProves
SCENARIO_TESTS = $(sort $(shell grep -Eho '^func Test\w*' internal/lab/scenario/*_test.go | cut -c6-))
SCENARIOS = $(filter $(SCENARIO_TESTS),$(LONGEST)) $(filter-out TestMain $(LONGEST),$(SCENARIO_TESTS))
scenarios_of = $(shell printf '%s\n' $(SCENARIOS) | \
  sed -n '$(shell expr $(1) - $(firstword $(SCENARIO_PARTS)) + 1)~$(words $(SCENARIO_PARTS))p' | paste -sd,)
# A lab mostly waits, so it takes about four to keep two processors busy.
LABS ?= 4
$(SCENARIO_PARTS:%=torture-%): torture-%: lab-tools
	@command -v qemu-aarch64-static >/dev/null || $(call apt_install,qemu-user-static)
	@mkdir -p bin
	@set -o pipefail; RQ_TORTURE=1 $(TEST) -tags $(ALL_TAGS) -timeout 3h -v ./internal/lab/scenario \
	  -labs $(LABS) -scenarios $(call scenarios_of,$*) 2>&1 | tee bin/$@.log || { internal/lab/failures.sh bin/$@.log; exit 1; }

# The page of requeen ui in Debian's Chromium.
browser-test: go-version tools chromium
	$(TEST) -tags torture -run TestPageInChromium ./internal/command/backup
chromium:
	@command -v chromedriver >/dev/null || $(call apt_install,chromium chromium-driver)

# What requeen costs, next to what one does without it; about an
# hour on a machine with nothing else to do. Results: docs/reference/performance.md
bench: build
	$(GO) run ./internal/lab/bench -program $(BIN)

fmt:
	gofmt -w $$(git ls-files '*.go')

clean:
	rm -rf bin dist '$(LINKED)'
