# Start with `make run` or `make test`; `make help` lists all targets. They need only Python 3.14
# and make. Packages are installed in .venv and data is stored in .gatehouse/.

.DEFAULT_GOAL := help
SHELL := /bin/sh
PORT ?= 8123
# The interpreter used to create .venv, for example `make run PYTHON=/path/to/python3.14`.
PYTHON ?=
PY := .venv/bin/python
export UV_PYTHON_DOWNLOADS := never
export PYTHONUNBUFFERED := 1
# Gatehouse runs a dozen Python processes. Without cached bytecode, each compiles every module again.
unexport PYTHONDONTWRITEBYTECODE
export NO_PROXY := $(if $(NO_PROXY),$(NO_PROXY),localhost,127.0.0.1)

# Prints the first supported interpreter. Each candidate is run, because pyenv has shims for versions
# that are not available.
find_python = \
	for candidate in $(PYTHON) python3 python3.14; do \
	  "$$candidate" requirements/supported.py >/dev/null 2>&1 && { echo "$$candidate"; break; }; \
	done
no_python = gatehouse: no supported Python was found. Gatehouse needs CPython 3.14 with venv, on \
	Linux with glibc 2.28 or later (x86-64 or Arm64) or on a Mac with Apple silicon. Get it from your system's \
	packages, or with: uv python install 3.14. To name an interpreter: \
	make $(MAKECMDGOALS) PYTHON=/path/to/python3.14. On other platforms, use Docker Compose (docs/administration/installation.md).
found_python = python=$$($(find_python)); \
	[ -n "$$python" ] || { echo "$(no_python)" >&2; exit 1; }; "$$python"
ready = $(found_python) requirements/install.py

.PHONY: help base dev mlflow run run-mlflow stop test test-slow test-all test-mlflow coverage lint format schema bench \
	test-cluster soak drills lock audit reset test-integration test-sandbox test-programs test-system test-browser \
	test-connectors test-faults test-upgrades test-journeys test-smoke test-argocd test-serving test-image \
	test-runners test-managed-mlflow

help:  ## List the targets
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:[^#]*## /\t/' | expand -t 18

base:  ## Install the runtime dependencies
	@$(ready) devkit

dev:  ## Install the runtime, test and lint dependencies
	@$(ready) dev

mlflow:  ## Install an MLflow server, which `make run` then starts as well
	@$(found_python) requirements/install_separate.py mlflow

run: base  ## Start Gatehouse and its services: make run PORT=8123 DEMO=company
	@exec $(PY) -m devkit.launcher run --port '$(PORT)' $(if $(filter 0 no false,$(DEMO)),--no-demo,$(if $(DEMO),--demo)) \
	  $(if $(filter company,$(DEMO)),--company)

run-mlflow: mlflow run  ## Start Gatehouse with an MLflow server that holds the demo's credit model

stop:  ## Stop the Gatehouse instance started from this checkout
	@test -x $(PY) || exit 0; exec $(PY) -m devkit.launcher stop

# With more cores, use for example `make test WORKERS=8`. ARGS adds pytest options. Only `make test`
# takes TESTS, from any lane. tests/support/lanes.py assigns the tests to lanes.
WORKERS ?= 2
TESTS ?=
MARKER =
pytest = $(PY) -m pytest --rerun-flaky $(if $(MARKER),-m $(MARKER)) $(ARGS)
# KUBECONFIG is cleared so that a lane never touches your own cluster.
lane = unset KUBECONFIG; $(pytest) -n $(WORKERS) --lane $(@:test-%=%)

test: dev  ## Run the core tests, or only some tests: make test TESTS="tests/audit -x"
	@$(PY) -m pytest $(ARGS) -n $(WORKERS) $(or $(TESTS),--lane core)

test-integration: dev  ## Run the other in-process tests, the guarantees and the upgrade from the last release
	@$(lane)

test-connectors: dev  ## Run the tests of executors and integrations against simulated outside systems
	@$(lane)

test-sandbox: dev  ## Run the deployments to the sandbox cluster
	@$(lane)

test-programs: dev  ## Run the tests that need outside programs, such as Helm and identity providers
	@$(lane)

test-system: dev  ## Run the tests of workers, the CLI and the launcher, and other slow tests
	@$(lane)

test-browser: dev  ## Run the page tests in Chromium
	@$(lane)

test-faults: dev  ## Run the tests that kill and suspend processes
	@$(lane) tests/faults

test-upgrades: dev  ## Run the upgrades from older releases
	@$(lane) tests/upgrades

# Each journey starts a whole installation, so they run one at a time.
test-journeys: dev  ## Run the user journeys, which start from an empty installation
	@$(found_python) requirements/install_separate.py mlflow
	@MLFLOW_PYTHON="$(CURDIR)/.venv-mlflow/bin/python" $(pytest) tests/journeys

# Runs the rest of the command in a network with only loopback.
isolated = PATH="$$PATH:/usr/sbin" TEST_NETWORK_NAMESPACE=1 \
	unshare --net $$([ "$$(id -u)" = 0 ] || echo --map-current-user --keep-caps) \
	sh -c 'ip link set lo up && exec "$$@"' sh

# act opens a socket to a public address at its start.
test-runners: dev  ## Run the generated pipelines in act and gitlab-ci-local, with twenty releases (Linux)
	@$(isolated) $(pytest) -n $(WORKERS) tests/runners

# The makers' clients look for credentials at cloud metadata addresses.
test-managed-mlflow: dev  ## Compare with Databricks' and SageMaker's MLflow clients, on simulations (Linux)
	@for name in mlflow sagemaker-mlflow; do $(found_python) requirements/install_separate.py $$name || exit 1; done
	@MLFLOW_PYTHON="$(CURDIR)/.venv-mlflow/bin/python" \
	  SAGEMAKER_MLFLOW_PYTHON="$(CURDIR)/.venv-sagemaker-mlflow/bin/python" \
	  $(isolated) $(pytest) tests/managed_mlflow

# $(call in_turn,TARGETS,VARIABLES): runs one target after the other. A failure does not stop the rest.
in_turn = unset KUBECONFIG; $(MAKE) --no-print-directory --keep-going --jobs 1 KUBECONFIG= $(2) $(1) \
	|| { echo "gatehouse: some checks failed; see the summaries above." >&2; exit 1; }

test-smoke:  ## Run the first journey, and one test each with real MLflow and Kubernetes
	+@$(call in_turn,test-journeys test-mlflow test-cluster,MARKER=smoke WORKERS=0 MLFLOW_VENVS=mlflow)

LANES = test test-integration test-connectors test-sandbox test-programs test-system test-browser test-faults \
	test-upgrades test-journeys test-runners test-mlflow test-managed-mlflow test-cluster test-argocd test-serving test-image
# ALONGSIDE names more targets, such as lint.
ALONGSIDE ?=
test-all:  ## Run every lane, one after the other
	+@$(call in_turn,$(ALONGSIDE) $(LANES),TESTS=)

test-slow: dev  ## Run the tests of all lanes that are marked slow
	@$(pytest) -n $(WORKERS) -m slow

# $(call missing,REASON): a missing component fails in CI, and skips the target elsewhere.
missing = if [ -n "$$CI" ]; then echo "gatehouse: $(1)." >&2; exit 1; fi; \
	echo "gatehouse: skipped: $(1)."; exit 0

MLFLOW_VENVS = mlflow model-tools
test-mlflow: dev  ## Run the model registry tests against a real MLflow server and model tools
	@for name in $(MLFLOW_VENVS); do $(found_python) requirements/install_separate.py $$name \
	  || { $(call missing,$$name could not be installed); }; done; \
	  MLFLOW_PYTHON="$(CURDIR)/.venv-mlflow/bin/python" \
	  MODEL_TOOLS_BIN="$(CURDIR)/.venv-model-tools/bin" $(pytest) tests/mlflow

# Without KUBECONFIG, starts a temporary control plane. Exit status 69 means that the Kubernetes
# binaries are in neither KUBERNETES_BIN nor PATH.
contract = $(pytest) -n $(WORKERS) --force-enable-socket tests/contract
test-cluster: dev  ## Run the contract tests against a real Kubernetes API server, or the cluster in KUBECONFIG
	@if [ -n "$(KUBECONFIG)" ]; then KUBECONFIG="$(KUBECONFIG)" $(contract); \
	else CONTRACT_SERVING_MODES= $(PY) -m devkit.control_plane $(contract) tests/cluster; status=$$?; \
	  [ $$status -eq 69 ] || exit $$status; $(call missing,the Kubernetes binaries were not found); fi

# The tests share one Argo CD, so they run one at a time.
test-argocd: dev  ## Run GitOps deployments against real Argo CD controllers
	@$(PY) -m devkit.control_plane $(pytest) --force-enable-socket tests/argocd; status=$$?; \
	  [ $$status -eq 69 ] || exit $$status; $(call missing,the Kubernetes binaries were not found)

test-serving: dev  ## Deploy MLflow models to Kubernetes, Helm and Argo CD, and check which one serves
	@$(found_python) requirements/install_separate.py mlflow
	@MLFLOW_PYTHON="$(CURDIR)/.venv-mlflow/bin/python" \
	  $(PY) -m devkit.control_plane $(pytest) tests/serving; status=$$?; \
	  [ $$status -eq 69 ] || exit $$status; $(call missing,the Kubernetes binaries were not found)

# If an engine is running, it must have no running containers, ports 5000 and 8000 must be free, and its
# images gatehouse:local and gatehouse-mlflow:local are replaced.
test-image: dev  ## Install, restart, restore and upgrade the production image under Docker
	@tests/image/bin/with-engine $(pytest) tests/image; status=$$?; \
	  [ $$status -eq 69 ] || exit $$status; $(call missing,it needs a Docker engine or else root on Debian with the programs of .ci/run)

# A failure prints its steps. Repeat it with `make soak SOAK_SEED=…`.
SOAK_RUNS ?= 60
SOAK_SEED ?= $(shell date +%s)
soak: dev  ## Test the guarantees with random sequences of actions: make soak SOAK_RUNS=500
	@seed=$(SOAK_SEED); echo "gatehouse: seed $$seed"; SOAK_RUNS=$(SOAK_RUNS) SOAK_SEED=$$seed \
	  $(PY) -m pytest tests/guarantees/test_state_machine.py tests/guarantees/environment_state/test_machine.py

# How many times each drill kills the audit log's processes.
GATEHOUSE_TORTURE ?= 100
drills: soak  ## Run the failure and scale drills that take too long for a lane
	@GATEHOUSE_TORTURE=$(GATEHOUSE_TORTURE) SOAK_SEED=$(SOAK_SEED) \
	  $(PY) -m pytest -n 2 -m drill tests/guarantees/one_person
	@GATEHOUSE_TORTURE=$(GATEHOUSE_TORTURE) $(PY) -m pytest -m drill --ignore tests/guarantees/one_person
	@GATEHOUSE_TORTURE=$(GATEHOUSE_TORTURE) $(MAKE) --no-print-directory test-mlflow ARGS="-m drill"
	@GATEHOUSE_TORTURE=$(GATEHOUSE_TORTURE) SOAK_SEED=$(SOAK_SEED) $(PY) -m devkit.control_plane \
	  $(PY) -m pytest -n 2 --force-enable-socket -m drill tests/cluster

coverage: dev  ## Run all lanes except MLflow and Kubernetes; fail below 95% line and branch coverage
	@$(PY) -m pytest -n $(WORKERS) --cov --cov-report=term:skip-covered

templates = $$(find templates -name '*.html')
lint: dev  ## Check style, types, layers, templates, migrations and lock files
	@echo "gatehouse: ruff"; $(PY) -m ruff check --quiet . && $(PY) -m ruff format --check --quiet .
	@echo "gatehouse: single-file programs"; $(PY) -m devkit.build_programs --check
	@echo "gatehouse: docstrings"; $(PY) -m devkit.check_raises
	@echo "gatehouse: locks"; ! grep -n '://' requirements/*.lock
	@echo "gatehouse: layers"; .venv/bin/lint-imports --no-logo > .gatehouse/lint-imports.log \
	  || { cat .gatehouse/lint-imports.log; exit 1; }
	@echo "gatehouse: templates"; files="$(templates)"; [ -z "$$files" ] || { \
	  .venv/bin/djade --check --target-version 6.1 $$files \
	  && { .venv/bin/djlint --quiet --check $$files \
	    || { echo "Some templates are not formatted. Run: make format" >&2; exit 1; }; } \
	  && .venv/bin/djlint --quiet --lint $$files; }
	@echo "gatehouse: migrations"; DJANGO_SETTINGS_MODULE=portal.settings.test \
	  $(PY) -W ignore::RuntimeWarning manage.py makemigrations --check --dry-run
	@echo "gatehouse: API schema"; DJANGO_SETTINGS_MODULE=portal.settings.test \
	  $(PY) manage.py spectacular --validate --fail-on-warn --format openapi-json --file .gatehouse/openapi.json \
	  && diff -u docs/openapi.json .gatehouse/openapi.json \
	  || { echo "The API schema changed. If this is intended, run: make schema" >&2; exit 1; }
	@echo "gatehouse: types"; $(PY) -m mypy

format: dev  ## Format code and templates
	@$(PY) -m ruff check --quiet --fix-only .; $(PY) -m ruff format --quiet .
	@$(PY) -m devkit.build_programs
	@files="$(templates)"; [ -z "$$files" ] || { .venv/bin/djade --target-version 6.1 $$files; \
	  .venv/bin/djlint --quiet --reformat $$files; true; }

schema: dev  ## Regenerate docs/openapi.json
	@DJANGO_SETTINGS_MODULE=portal.settings.test \
	  $(PY) manage.py spectacular --validate --fail-on-warn --format openapi-json --file docs/openapi.json

bench: dev  ## Run the benchmarks (see benchmarks/README.md)
	@$(PY) -m benchmarks $(ARGS)

# $(call locked,NAME,SOURCES): compiles SOURCES into requirements/NAME.lock
locked = ../.venv/bin/uv pip compile --quiet --universal --upgrade --generate-hashes --no-header \
	--no-annotate --python ../$(PY) --python-version 3.14 --output-file $(1).lock $(2)
lock: dev  ## Regenerate the lock files from requirements/*.in
	@cd requirements && $(call locked,bootstrap,bootstrap.in) && $(call locked,base,base.in) \
	  && $(call locked,devkit,base.in devkit.in --constraint base.lock) \
	  && $(call locked,dev,dev.in --override dev.overrides) \
	  && $(call locked,mlflow,mlflow.in) && $(call locked,peers,peers.in) \
	  && $(call locked,model-tools,model-tools.in) && $(call locked,audit,audit.in) \
	  && $(call locked,sagemaker-mlflow,sagemaker-mlflow.in) \
	  && ! grep -n '://' *.lock

# devkit.lock includes the production packages. With --strict, a package that was not looked up fails too.
audit:  ## Check the packages that Gatehouse ships for known vulnerabilities
	@$(found_python) requirements/install_separate.py audit
	@.venv-audit/bin/python -m pip_audit --strict --disable-pip --require-hashes $(ARGS) -r requirements/devkit.lock

reset: base  ## Delete all data that `make run` created in this checkout
	@exec $(PY) -m devkit.launcher reset
