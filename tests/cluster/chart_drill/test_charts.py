"""Compare Gatehouse with plain Helm for each chart in the directory CHARTS. See CONTRIBUTING.md."""

import os
from pathlib import Path

import pytest

from deployments.errors import ImportRefused
from tests.cluster.chart_drill.drill import Drill
from tests.cluster.chart_drill.plain_helm import PlainHelm
from tests.cluster.helm.conftest import shop  # noqa: F401 -- a fixture
from tests.support.oci_registry import requires_registry
from tests.support.suites import DRILL_ONLY

pytestmark = [requires_registry, *DRILL_ONLY]

DIRECTORY = Path(os.environ.get("CHARTS") or Path(__file__).with_name("charts")).resolve()
CHARTS = sorted(path.parent for path in DIRECTORY.glob("*/Chart.yaml"))
COLUMNS = ("Import", "New image", "New values", "Rollback")


def format_row(chart: str, cells, note: str) -> str:
    first, *others = [*cells, *["-"] * len(COLUMNS)][: len(COLUMNS)]
    rest = " | ".join(f"{cell:10}" for cell in others)
    return f"| {chart:42} | {first:20} | {rest} | {' '.join(note.split())[:700]}"


@pytest.fixture(scope="module")
def write_row(pytestconfig):
    """Print a row of the table at once, and append it to the file CHARTS_REPORT if that is set."""
    capture = pytestconfig.pluginmanager.getplugin("capturemanager")

    def write(*row):
        with capture.global_and_fixture_disabled():
            print(f"\n{format_row(*row)}", end=" ", flush=True)  # noqa: T201 -- the drill's result
        if path := os.environ.get("CHARTS_REPORT"):
            with Path(path).open("a") as report:
                report.write(f"{format_row(*row)}\n")

    write("Chart", COLUMNS, "Cause")
    return write


@pytest.mark.parametrize("chart", CHARTS, ids=lambda path: path.name)
def test_chart(chart, shop, real_cluster, kubectl, settings, write_row, request):  # noqa: F811 -- the imported fixture
    settings.CARRY_OUT_LEASE_SECONDS = 60
    plain = PlainHelm(chart, shop.namespace, shop.home, shop.helm, kubectl)
    try:
        plain.archive.stat()
        request.addfinalizer(plain.uninstall)
        plain.install()
    except AssertionError as error:
        write_row(chart.name, [], f"Plain Helm cannot install it: {error}")
        pytest.skip("Plain Helm cannot install the chart.")
    drill, cells, note = Drill(shop, real_cluster, plain), [], ""
    try:
        for step in (
            drill.import_release,
            drill.change_image,
            drill.change_values,
            drill.roll_back,
        ):
            cells.append(step())  # noqa: PERF401 -- keeps the results before a failure
    except Exception as error:
        cells.append("refused" if isinstance(error, ImportRefused) else "FAILED")
        note = str(error)
        raise
    finally:
        write_row(chart.name, cells, note)
