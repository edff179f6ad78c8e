"""The examples in docs/reference/evidence-formats.md are valid evidence."""

import io
import re
from pathlib import Path

from report_formats.kinds.datasets import DatasetsParser
from report_formats.kinds.dvc import DvcParser
from report_formats.kinds.junit import JUnitParser
from report_formats.kinds.metrics import MetricsParser
from report_formats.outcomes import EvidenceOutcome

PAGE = (Path(__file__).parents[2] / "docs/reference/evidence-formats.md").read_text(
    encoding="utf-8"
)


def example(kind):
    """Return the first example in the section for an evidence kind."""
    section = PAGE.split(f"\n## `{kind}`: ")[1].split("\n## ")[0]
    return io.BytesIO(re.search(r"```(?:xml|json|yaml)\n(.*?)```", section, re.DOTALL)[1].encode())


def test_the_junit_example_has_a_pass_a_failure_and_a_skip():
    facts = JUnitParser().parse(example("junit"), limit=10**6).facts
    assert (facts["passed"], facts["failed"], facts["skipped"]) == (1, 1, 1)
    assert facts["duration_seconds"] == 1.7


def test_the_metrics_example_is_read():
    parsed = MetricsParser().parse(example("metrics"), limit=10**6)
    assert parsed.outcome is EvidenceOutcome.PASS
    assert parsed.facts["calibration"]["brier"] == 0.09


def test_the_dvc_example_has_one_dataset():
    parsed = DvcParser().parse(example("dvc"), limit=10**6)
    assert [dataset["name"] for dataset in parsed.facts["datasets"]] == ["data/loans.parquet"]
    assert parsed.facts["weakest"] == "strong"


def test_the_datasets_example_is_read():
    parsed = DatasetsParser().parse(example("datasets"), limit=10**6)
    assert [dataset["algorithm"] for dataset in parsed.facts["datasets"]] == ["delta", "sha256"]
