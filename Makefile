# make tour: the main job. make test: all tests. make coverage: of the raft core. make check: what must hold before a commit.
# make cores: compile the store and the simulator, if there is a C compiler. make core-types: would they compile on every Python?
# Everything is installed into .venv and nowhere else; needs Python >= 3.11 and a package registry.
PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
SEEDS ?= 200
JOBS ?= $(shell n=$$(nproc); echo $$((n < 8 ? n : 8)))
CORES = $(if $(shell $(BIN)/python -m cluster.compiled.build --list),compiled,plain)
PIP := $(BIN)/python -m pip install --disable-pip-version-check
PYTEST := $(BIN)/python -m pytest -q --max-worker-restart 0 --durations 20
# Tests start hundreds of commands, and each would compile its modules anew.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: tour test pure plain cores core-types check coverage sim proc bench bytecode clean

tour: bytecode
	$(BIN)/python launch.py tour

# Tests on real processes mostly wait, so the others run beside them, at a lower priority.
test: $(VENV)/.installed bytecode cores
	$(MAKE) --no-print-directory --jobs 2 --keep-going --output-sync=target proc check coverage pure plain

pure: cores
	CAPSTAN_CORES=$(CORES) nice $(PYTEST) -n $(JOBS) --dist worksteal -m "not proc and not plain" --ignore tests/test_architecture.py tests

plain: $(VENV)/.installed
	nice $(PYTEST) -n $(JOBS) --dist worksteal -m "not proc and (plain or core)" --ignore tests/test_architecture.py tests

cores: $(VENV)/.installed
	$(BIN)/python -m cluster.compiled.build

core-types: $(VENV)/.installed
	$(BIN)/python -m cluster.compiled.build --check

# The raft core's own tests run every line and branch of it, without the help of chance; what they no longer do is named.
coverage: $(VENV)/.installed
	nice $(BIN)/python -m pytest -q --cov store.raft --cov-branch --cov-fail-under 100 --cov-report term-missing:skip-covered tests/store/raft \
		--ignore tests/store/raft/test_fuzz.py --ignore tests/store/raft/test_bugs.py

check: $(VENV)/.installed
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy
	$(BIN)/python -m pytest -q tests/test_architecture.py

sim: $(VENV)/.installed
	$(BIN)/python -m pytest -n 2 --seeds $(SEEDS) tests/sim tests/scenarios

# A cluster under load needs two cores.
proc: $(VENV)/.installed
	$(PYTEST) -n $$((($(JOBS) + 1) / 2)) --dist loadfile -m proc tests

bench: bytecode cores
	$(BIN)/python launch.py bench all

# Byte code once, also where PYTHONDONTWRITEBYTECODE is set: 125 modules compiled anew cost each start 0.4 s.
bytecode: $(VENV)/.product
	@$(BIN)/python -m compileall -q launch.py bench capstan cluster nodes store

# raftos names exact versions of 2016 that would overwrite msgpack, so it comes without them; its setup script needs
# a setuptools that still has pkg_resources (docs/raftos.md).
$(VENV)/.product: pyproject.toml
	@echo "Installing Capstan and its libraries into $(VENV), about 120 MB. This happens once."
	$(PYTHON) -m venv $(VENV)
	$(PIP) --quiet "setuptools>=70.1,<81" wheel
	$(PIP) --no-build-isolation --editable .
	$(PIP) --quiet --no-build-isolation --no-deps "raftos==0.2.6"
	@touch $@

$(VENV)/.installed: $(VENV)/.product
	@echo "Adding what the tests need to $(VENV), about 400 MB. This happens once."
	$(PIP) --no-build-isolation --editable ".[dev]"
	@touch $@

clean:
	rm -rf $(VENV) .pytest_cache .mypy_cache .ruff_cache .hypothesis cluster/compiled/lib build *.egg-info
