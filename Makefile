# make tour: the main job. make quick: the tests that fit into 90 s. make test: what CI runs. make soak: more seeds and long experiments (docs/contributing/testing.md).
# make cores: compile the store and the simulator, if there is a C compiler. make core-types: would they compile on every Python?
# Everything is installed into .venv and nowhere else; needs Python >= 3.11 and a package registry.
# `make tour` must work with GNU make 3.81 and without GNU's coreutils, which is what macOS has.
PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
SEEDS ?= 200
SEED ?= 0
COMMIT ?= HEAD
JOBS ?= $(shell n=$$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN); echo $$((n < 8 ? n : 8)))
CORES = $(if $(shell $(BIN)/python -m cluster._base.compiled.build --list),compiled,plain)
PIP := $(BIN)/python -m pip install --disable-pip-version-check --quiet
PYTEST := $(BIN)/python -m pytest -q --max-worker-restart 0 --durations 10
# Each lane leaves what its tests cost in build/durations. `make soak` has other options here.
MORE = -p tests.record_durations
# Simulations make and free small objects all the time. With jemalloc on huge pages they take a tenth less CPU.
JEMALLOC ?= $(wildcard /usr/lib/$(shell uname -m)-linux-gnu/libjemalloc.so.2)
ALLOCATOR = $(if $(JEMALLOC),LD_PRELOAD=$(JEMALLOC) PYTHONMALLOC=malloc MALLOC_CONF=$(JEMALLOC_OPTIONS))
JEMALLOC_OPTIONS := thp:always,metadata_thp:always,dirty_decay_ms:-1,narenas:1
# A cluster uses CPU for as long as its test lasts, so the lanes without processes give way to those tests.
SHARED = $(ALLOCATOR) nice $(PYTEST) -n $(JOBS) --dist worksteal $(MORE)
SIDE_BY_SIDE := --no-print-directory --keep-going --output-sync=recurse
# Tests start hundreds of commands, and each would compile its modules anew.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: tour quick test soak slice soak-record mutants differential fidelity conformance durations pure plain cores core-types mypy-cache test-cache check coverage sim proc bench site bytecode clean

tour: bytecode
	@$(BIN)/python launch.py tour

quick: $(VENV)/.installed
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	@$(BIN)/python -m tests.quick $(JOBS)

# Checks and coverage run while the cores compile. Tests on real processes often wait, so plain and pure run beside them.
# A lane that fails does not stop the others.
test: $(VENV)/.installed bytecode
	+@$(MAKE) $(SIDE_BY_SIDE) --jobs 3 timed-cores timed-check timed-coverage; first=$$?; \
		$(MAKE) $(SIDE_BY_SIDE) --jobs 2 timed-proc timed-plain timed-pure && exit $$first

timed-%:
	+@began=$$(date +%s); $(MAKE) $(if $(filter cores,$*),,--assume-old cores) $*; status=$$?; \
		echo "== make $* $$([ $$status = 0 ] && echo passed || echo FAILED) after $$(($$(date +%s) - began)) s"; exit $$status

pure: cores
	CAPSTAN_CORES=$(CORES) $(SHARED) --lane pure

plain: $(VENV)/.installed
	$(SHARED) --lane plain

soak: SEEDS = 10
soak: MORE = --seeds $(SEEDS)
soak: core-types plain pure proc mutants differential

# The part of tests/soak.py that CI runs for a commit.
slice: bytecode cores
	$(BIN)/python -m tests.soak_slices slice $(COMMIT)

# Runs the tests of tests/soak.py that have not run yet, and records those that pass; ARGS=--help has the options.
soak-record: bytecode cores
	$(BIN)/python -m tests.soak_slices record $(ARGS)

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

# Writes tests/durations.txt from the records of the last `make test`.
durations: $(VENV)/.installed
	$(BIN)/python -m tests.record_durations

cores: $(VENV)/.installed
	$(BIN)/python -m cluster._base.compiled.build

core-types: $(VENV)/.installed
	$(BIN)/python -m cluster._base.compiled.build --check $(PYTHONS)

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

check: $(VENV)/.installed
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy
	$(BIN)/python -m pytest -q $(MORE) --lane check

sim: $(VENV)/.installed
	$(BIN)/python -m pytest -n 2 --seeds $(SEEDS) tests/sim tests/scenarios

proc: bytecode cores
	$(PYTEST) -n $$(($(JOBS) < 3 ? 3 : 4)) --dist loadfile --no-loadscope-reorder $(MORE) --lane proc

bench: bytecode cores
	$(BIN)/python launch.py bench all

# The manual as a site with search, in build/site.
site: $(VENV)/.product
	$(PIP) --no-build-isolation --editable ".[docs]"
	$(BIN)/mkdocs build --strict
	@echo "The search needs a web server: $(BIN)/mkdocs serve shows the site at http://127.0.0.1:8000"

# Byte code once, also where PYTHONDONTWRITEBYTECODE is set: 125 modules compiled anew cost each start 0.4 s.
bytecode: $(VENV)/.product
	@$(BIN)/python -m compileall -q launch.py bench capstan cluster nodes store

# raftos names exact versions of 2016 that would overwrite msgpack, so it comes without them; its setup script needs
# a setuptools that still has pkg_resources (docs/course/cap.md).
$(VENV)/.product: pyproject.toml
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null || { \
		echo "error: Capstan needs Python 3.11 or later, and $(PYTHON) is $$($(PYTHON) --version 2>/dev/null || echo missing)." >&2; \
		echo "Name another one, as in: make $(or $(MAKECMDGOALS),tour) PYTHON=python3.13" >&2; exit 1; }
	@echo "Installing Capstan and its libraries into $(VENV), about 120 MB. This happens once, and takes up to a minute."
	@$(PYTHON) -m venv $(VENV)
	@$(PIP) "setuptools>=70.1,<81" wheel
	@$(PIP) --no-build-isolation --editable .
	@$(PIP) --no-build-isolation --no-deps "raftos==0.2.6"
	@touch $@

$(VENV)/.installed: $(VENV)/.product
	@echo "Adding what the tests need to $(VENV), about 400 MB. This happens once."
	$(PIP) --no-build-isolation --no-compile --editable ".[dev]"
	@touch $@

clean:
	rm -rf $(VENV) .pytest_cache .mypy_cache .ruff_cache .hypothesis cluster/_base/compiled/lib build *.egg-info
