# make test: the cheap tests and the README's promises, in five minutes. make test-all: what CI runs.
# make soak: the long experiments. docs/contributing/testing.md explains these and the other targets.
# Everything is installed into .venv and nowhere else; needs Python >= 3.15 and a package registry.
# `make tour` and `make test` must work with GNU make 3.81 and without GNU's coreutils, as on macOS.
PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
SCRIPT_TOOLS := $(VENV)/javascript
SEED ?= 0
TIERS ?= fast slow
JOBS ?= $(shell n=$$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN); echo $$((n < 8 ? n : 8)))
CORES = $(if $(shell $(BIN)/python -m cluster.base.compiled.build --list),compiled,plain)
INSTALL := CAPSTAN_VENV="$(VENV)" $(PYTHON) -m tests.install
# `make test IMITATE=mac` runs the tests in the imitation of macOS.
IMITATION := $(if $(IMITATE),env PYTHONPATH="$(CURDIR)/tests/$(IMITATE)/site:$(CURDIR)")
PYTEST := $(IMITATION) $(BIN)/python -m pytest -q --max-worker-restart 0 --durations 10 --hypothesis-seed $(SEED)
# Each lane leaves what its tests cost in build/durations.
MORE = -p tests.record_durations $(TIERS:%=--tier %)
# The fast tier needs few libraries and no compiler. It uses compiled cores only if they are there.
PREPARED = $(if $(filter-out fast,$(TIERS)),cores,$(VENV)/.test) bytecode
# Simulations make and free small objects all the time. With jemalloc on huge pages they take a tenth less CPU.
JEMALLOC ?= $(wildcard /usr/lib/$(shell uname -m)-linux-gnu/libjemalloc.so.2)
ALLOCATOR = $(if $(JEMALLOC),LD_PRELOAD=$(JEMALLOC) PYTHONMALLOC=malloc MALLOC_CONF=$(JEMALLOC_OPTIONS))
JEMALLOC_OPTIONS := thp:always,metadata_thp:always,dirty_decay_ms:-1,narenas:1
# A cluster uses CPU for as long as its test lasts, so the lanes without processes give way to those tests.
SHARED = $(ALLOCATOR) nice $(PYTEST) -n $(JOBS) --dist worksteal $(MORE)
SIDE_BY_SIDE := --no-print-directory --keep-going $(if $(filter output-sync,$(.FEATURES)),--output-sync=recurse)
# Tests start hundreds of commands, and each would compile its modules anew.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: picture tour test test-all test-rest soak lanes pure plain proc lint types check coverage constraints
.PHONY: mutants differential fidelity conformance durations cores mypy-cache test-cache sim bench site bytecode clean
.PHONY: scripts check-scripts node

tour:
	@CAPSTAN_VENV="$(VENV)" $(PYTHON) launch.py tour

test: lint bytecode
	@echo "Running the tests in three lanes. Each prints its results when it ends, within a few minutes."
	+@$(MAKE) --no-print-directory lanes TIERS=fast

# The cores come first, so that the tests of `make test` run on them too. A part that fails does not stop the others.
test-all: cores
	+@$(MAKE) --no-print-directory test; first=$$?; $(MAKE) --no-print-directory test-rest && exit $$first

test-rest: cores bytecode
	+@$(MAKE) $(SIDE_BY_SIDE) --jobs 2 timed-types timed-coverage timed-check-scripts; first=$$?; \
		$(MAKE) --no-print-directory lanes TIERS=slow && exit $$first

# ARGS=--help has the options. Tests on real processes often wait, so there is one job more than there are cores.
soak: cores bytecode
	@$(BIN)/python -m tests.soak --jobs $$(($(JOBS) + 1)) $(if $(SEEDS),--seeds $(SEEDS)) $(ARGS)

# Tests on real processes often wait, so plain and pure run beside them. In the slow tier they do so one after the
# other, because a long test would reach its timeout on a smaller share of a core.
lanes:
	+@$(MAKE) $(SIDE_BY_SIDE) --jobs $(if $(filter-out fast,$(TIERS)),2,3) timed-proc timed-plain timed-pure

timed-%:
	+@began=$$(date +%s); $(MAKE) --assume-old cores --assume-old bytecode $*; status=$$?; \
		echo "== make $* $$([ $$status = 0 ] && echo passed || echo FAILED) after $$(($$(date +%s) - began)) s"; exit $$status

pure: $(PREPARED)
	CAPSTAN_CORES=$(CORES) $(SHARED) --lane pure

plain: $(PREPARED)
	$(SHARED) --lane plain

proc: $(PREPARED)
	$(PYTEST) -n $$(($(JOBS) < 3 ? 3 : 4)) --dist loadfile --no-loadscope-reorder $(MORE) --lane proc

# Every mechanical change of every lab's reference (docs/course/writing-a-lab.md).
mutants: bytecode
	$(BIN)/python launch.py lab verify --mutants-only

# All cases of one seed, on Capstan and on the control plane of Kubernetes (docs/contributing/testing.md).
differential: cores
	@if command -v kube-apiserver >/dev/null; then $(BIN)/python -m tests.differential --seed $(SEED) $(if $(MANIFESTS),--manifests $(MANIFESTS)); \
		else echo "Skipping the comparison with Kubernetes, because kube-apiserver is not on PATH."; fi

# The faults of `survive` on drawn applications, here and on Kubernetes with real kubelets (docs/contributing/testing.md).
fidelity: bytecode cores
	CAPSTAN_CORES=$(CORES) $(BIN)/python -m tests.fidelity --seed $(SEED) $(ARGS)

# Kubernetes' conformance tests; ARGS="73 DNS" chooses some (docs/reference/conformance.md).
conformance: bytecode cores
	$(BIN)/python -m tests.conformance.suite $(ARGS)

# Writes tests/durations.txt from the records of the last `make test-all`.
durations: $(VENV)/.installed
	$(BIN)/python -m tests.record_durations

cores: $(VENV)/.installed
	$(BIN)/python -m cluster.base.compiled.build

# Fills mypy's cache ahead of `make check`, which reports what mypy finds.
mypy-cache: $(VENV)/.installed
	@$(BIN)/mypy >/dev/null || true

# Compiles the tests and their libraries once; in a new checkout every worker of a lane would, all at the same time.
test-cache: $(VENV)/.installed bytecode
	@$(BIN)/python -m pytest --collect-only -q >/dev/null || true

# The raft core's own tests run every line and branch of it, without the help of chance; what they no longer do is named.
coverage: $(VENV)/.installed
	$(BIN)/python -m pytest -q --cov store.raft --cov-branch --cov-fail-under 100 --cov-report term-missing:skip-covered tests/store/raft \
		--ignore tests/store/raft/test_fuzz.py --ignore tests/store/raft/test_bugs.py

lint: $(VENV)/.test
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .

types: $(VENV)/.installed
	$(BIN)/mypy
	$(BIN)/python -m tests.mac.type_check

# The pages' scripts need Node.js, so `make test` leaves them out. `make scripts` formats them before it checks them.
check-scripts: $(SCRIPT_TOOLS)/.installed
	$(BIN)/python -m tests.javascript $(SCRIPT_TOOLS) $(FILES)

scripts: $(SCRIPT_TOOLS)/.installed
	@$(BIN)/python -m tests.javascript --format $(SCRIPT_TOOLS) $(FILES)

check: lint check-scripts types
	$(BIN)/python -m pytest -q tests/architecture

sim: $(VENV)/.installed
	$(BIN)/python -m pytest -n 2 --seeds $(or $(SEEDS),200) tests/sim tests/scenarios

bench: bytecode cores
	$(BIN)/python launch.py bench all

# The manual as a site with search, in build/site.
picture:
	@$(INSTALL) bench
	$(BIN)/python -m bench._harness.map_picture docs/start/map.png

site:
	@$(INSTALL) docs
	$(BIN)/mkdocs build --strict
	@echo "The search needs a web server: $(BIN)/mkdocs serve shows the site at http://127.0.0.1:8000"

# Byte code once, also where PYTHONDONTWRITEBYTECODE is set: 125 modules compiled anew cost each start 0.4 s.
bytecode: $(VENV)/.test
	@$(BIN)/python -m compileall -q launch.py bench capstan cluster nodes store

$(VENV)/.test: pyproject.toml tests/constraints.txt
	@$(INSTALL) test
	@touch $@

$(VENV)/.installed: $(VENV)/.test
	@$(INSTALL) dev
	@touch $@

node:
	@command -v npm >/dev/null || { echo "error: the checks of the pages' scripts need \
	Node.js; install Node.js 26 or later with npm, or check only the Python with 'make lint types'" >&2; exit 1; }

$(SCRIPT_TOOLS)/.installed: tests/javascript/package.json tests/javascript/package-lock.json | node $(VENV)/.test
	@mkdir -p $(@D)
	@cp $^ $(@D)
	cd $(@D) && npm ci --engine-strict --include=dev --ignore-scripts --no-audit --no-fund
	@touch $@

# Pins the newest versions that pyproject.toml allows, for every supported system.
constraints:
	$(PYTHON) -m venv --clear build/uv
	build/uv/bin/python -m pip install --disable-pip-version-check --quiet uv
	build/uv/bin/uv pip compile pyproject.toml --all-extras --universal --upgrade --quiet --no-annotate \
		--custom-compile-command "make constraints" --output-file tests/constraints.txt

clean:
	rm -rf $(VENV) .pytest_cache .mypy_cache .ruff_cache .hypothesis cluster/base/compiled/lib build *.egg-info
