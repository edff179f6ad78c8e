"""A pytest plugin that puts each test in one lane. `--lane NAME` runs only the tests of that lane.

The lane follows from the test's directory, fixtures and markers. CONTRIBUTING.md describes the tiers.
"""

from collections import Counter

import pytest

from tests.upgrades.released import PREVIOUS

LANES = {
    "core": "tests without a database, and the core database tests",
    "integration": "the other in-process tests, guarantees and the upgrade from the last release",
    "connectors": "executors and integrations, against simulated outside systems",
    "sandbox": "deployments to the sandbox cluster",
    "programs": "outside programs: Helm, registries, identity providers and more",
    "system": "workers, the CLI, the launcher and other slow tests",
    "browser": "pages in Chromium",
    "faults": "killed and unavailable processes",
    "upgrades": "the data of older releases",
    "journeys": "an empty installation, with a browser and the CLI",
    "runners": "generated pipelines in act and gitlab-ci-local",
    "mlflow": "a real MLflow server and model tools",
    "managed-mlflow": "simulations of Databricks and SageMaker, with their makers' clients",
    "cluster": "a real Kubernetes API server",
    "argocd": "GitOps deployments that real Argo CD applies",
    "serving": "journeys from MLflow to Kubernetes, Helm and Argo CD",
    "image": "the production image, with the Compose file",
}
GUARANTEE_DIRECTORIES = {"guarantees", "isolation", "routes"}
_LANES_BY_DIRECTORY = {
    **dict.fromkeys(GUARANTEE_DIRECTORIES, "integration"),
    "argocd": "argocd",
    "cluster": "cluster",
    "contract": "sandbox",
    "faults": "faults",
    "image": "image",
    "journeys": "journeys",
    "managed_mlflow": "managed-mlflow",
    "runners": "runners",
    "serving": "serving",
}
_CONNECTOR_DIRECTORIES = (
    "tests/audit/streaming/",
    "tests/deployments/executors/",
    "tests/integrations/directory/",
    "tests/integrations/github_app/",
    "tests/integrations/notifications/",
    "tests/integrations/tickets/",
    "tests/models_registry/managed/",
    "tests/models_registry/registries/",
    "tests/models_registry/retraining/",
)
"""Their database tests would take the merge check past 25 minutes."""
_LANES_BY_FIXTURE = {
    "real_mlflow": "mlflow",
    "browser": "browser",
    "live_server": "system",
    "live_worker": "system",
    "sandbox_cluster": "sandbox",
    "_proxy": "programs",
    "_renderers": "programs",
}
"""The first match wins."""
_DATABASE_FIXTURES = {"django_db_setup", "sample_pack", "full_pack"}
"""The sample evidence packs request the database when they are first built."""
_LEFT_OUT = pytest.StashKey[dict[str, int]]()


def get_lane(item: pytest.Item) -> str:
    """Return the test's lane. `core` and `integration` marks apply only if it needs no other lane."""
    if lane := _LANES_BY_DIRECTORY.get(get_directory(item)) or _get_required_lane(item):
        return lane
    markers = {marker.name for marker in item.iter_markers()}
    if "slow" in markers and "integration" not in markers:
        return "system"
    uses_database = "django_db" in markers or _DATABASE_FIXTURES.intersection(item.fixturenames)
    if "integration" in markers or (uses_database and "core" not in markers):
        return "connectors" if item.nodeid.startswith(_CONNECTOR_DIRECTORIES) else "integration"
    # The tests of the launcher and the sandbox cluster mostly wait for servers and timeouts.
    return "integration" if get_directory(item) == "devkit" else "core"


def _get_required_lane(item: pytest.Item) -> str | None:
    if get_directory(item) == "upgrades" and "stored" in item.fixturenames:
        return "integration" if item.callspec.params["stored"] == PREVIOUS else "upgrades"
    for fixture, lane in _LANES_BY_FIXTURE.items():
        if fixture in item.fixturenames:
            return lane
    return "programs" if item.get_closest_marker("requires") else None


def get_directory(item: pytest.Item) -> str:
    """Return the name of the test's directory directly below `tests/`."""
    return item.nodeid.removeprefix("tests/").partition("/")[0]


def get_make_target(lane: str) -> str:
    return "test" if lane == "core" else f"test-{lane}"


def pytest_addoption(parser) -> None:
    parser.addoption("--lane", action="append", choices=LANES, help="run only this lane's tests")


def pytest_collection_modifyitems(config, items) -> None:
    if not (selected := config.getoption("lane")):
        return
    lanes = {item: get_lane(item) for item in items}
    others = [item for item in items if lanes[item] not in selected]
    items[:] = [item for item in items if lanes[item] in selected]
    config.hook.pytest_deselected(items=others)
    config.stash[_LEFT_OUT] = dict(Counter(map(lanes.get, others)))
    if hasattr(config, "workeroutput"):  # with pytest-xdist, only the workers collect
        config.workeroutput["left_out"] = config.stash[_LEFT_OUT]


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node) -> None:
    node.config.stash[_LEFT_OUT] = getattr(node, "workeroutput", {}).get("left_out", {})


def pytest_terminal_summary(terminalreporter, config) -> None:
    if config.getoption("lane") != ["core"]:
        return
    counts = config.stash.get(_LEFT_OUT, {})
    terminalreporter.section("left out")
    for lane, description in LANES.items():
        if lane in counts:
            command = f"make {get_make_target(lane)}"
            terminalreporter.line(f"{counts[lane]:5}  {command:22} {description}")
    terminalreporter.line("Run the merge check with .ci/run, or every lane with make test-all.")
