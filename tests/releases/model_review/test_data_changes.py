"""Dataset changes since the champion, reported only as far as the digests prove them."""

import json

import pytest

from releases.evidence.display import build_report_display
from releases.gates.checks import ReproducibilityCheck
from releases.gates.reproducibility import run_reproducibility_checks
from releases.model_review.comparison.comparison import compare_versions
from releases.model_review.comparison.dataset_changes import (
    compare_datasets,
    summarize_dataset_changes,
)
from releases.model_review.comparison.datasets import Dataset, DatasetDigest
from releases.model_review.comparison.pages import compare_in_environment
from releases.model_review.comparison.panel import build_comparison_panel
from releases.model_review.comparison.version_data import load_version_data
from tests.releases.model_review.test_comparison import mark_deployed, model, with_project

pytestmark = pytest.mark.core

ONE, TWO = "1" * 32, "2" * 32
TABLE = "5fba94ed-9794-4965-ba6e-6ee3c0d22af9"


def data(digest="", algorithm="", strength="none", *, name="loans", by="dvc.lock", **options):
    pin = DatasetDigest(digest=digest, algorithm=algorithm, strength=strength, reported_by=by)
    return Dataset(name=name, pins=(pin,), **options)


def md5(value, **options):
    return data(f"md5:{value}", "md5", "strong", **options)


def mlflow(value, **options):
    return data(value, "mlflow", "weak", by="MLflow run", **options)


def delta(version, table=TABLE):
    return data(f"delta:{table}@{version}", "delta", "strong", by="dataset report")


@pytest.mark.parametrize(
    ("old", "new", "change", "sentence"),
    [
        (md5(ONE), md5(ONE), "unchanged", "Same MD5."),
        (md5(ONE), md5(TWO), "changed", "Different MD5."),
        (mlflow("a"), mlflow("b"), "changed", "Different MLflow digest."),
        (mlflow("a"), mlflow("a"), "unknown", "weak: covers only the first rows"),
        (data(), md5(ONE), "unknown", "No digest is recorded for the champion."),
        (md5(ONE), data(), "unknown", "No digest is recorded for this version."),
        (delta(188), delta(214), "changed", "Different Delta version: changed from 188 to 214."),
        (delta(1), delta(1, "other"), "changed", "Different Delta version, from a different table."),
        (delta(1), md5(ONE), "unknown", "champion's Delta version with this version's MD5"),
    ],
    ids=[
        "same", "other", "weak-other", "weak-same", "old-none", "new-none", "version", "table", "unlike",
    ],
)  # fmt: skip
def test_only_digests_of_same_algorithm_are_compared(old, new, change, sentence):
    (line,) = compare_datasets([new], [old])
    assert (line.change, sentence in line.sentence) == (change, True), line.sentence


def test_dataset_is_added_or_removed_only_if_other_version_lists_data():
    lines = compare_datasets([md5(ONE), md5(TWO, name="new")], [md5(ONE), md5(TWO, name="old")])
    assert {line.name: line.change for line in lines} == {
        "loans": "unchanged", "new": "added", "old": "removed",
    }  # fmt: skip
    (line,) = compare_datasets([md5(ONE)], [])
    assert line.change == "unknown"
    assert line.sentence == "The champion's dvc.lock is missing or lists no datasets."
    lines = compare_datasets([], [md5(ONE)])
    assert lines[0].sentence == "This version's dvc.lock is missing or lists no datasets."


def test_changes_are_sorted_first_and_counted():
    old = [md5(ONE, name="a"), md5(ONE, name="b"), mlflow("x", name="c")]
    new = [md5(ONE, name="a"), md5(TWO, name="b"), mlflow("x", name="c")]
    lines = compare_datasets(new, old)
    assert [line.name for line in lines] == ["b", "c", "a"]
    assert summarize_dataset_changes(lines) == "1 changed, 1 unknown, 1 unchanged"


def test_dataset_with_two_digests_uses_the_comparable_one():
    both = Dataset(name="loans", pins=(*md5(TWO).pins, *mlflow("a").pins))
    (line,) = compare_datasets([both], [mlflow("a")])
    assert (line.change, line.old_digest, line.new_digest) == ("unknown", "a", "a")


def test_thousands_of_datasets_are_compared():
    old = [md5(f"{n:032}", name=f"d{n}") for n in range(2000)]
    new = [md5(f"{n + n % 2:032}", name=f"d{n}") for n in range(2000)]
    assert summarize_dataset_changes(compare_datasets(new, old)) == "1000 changed, 1000 unchanged"


def test_datasets_with_same_name_are_matched_by_digest():
    """MLflow names every unnamed dataset "dataset"."""
    old = [mlflow("a", name="dataset"), md5(ONE, name="dataset", by="MLflow run")]
    new = [md5(ONE, name="dataset", by="MLflow run"), mlflow("b", name="dataset")]
    assert {line.new_digest: line.change for line in compare_datasets(new, old)} == {
        f"md5:{ONE}": "unchanged",
        "b": "changed",
    }


def test_run_inputs_with_same_name_stay_separate(scene):
    rows = [
        {"name": "dataset", "digest": "0badc0de", "strength": "weak"},
        {"name": "dataset", "digest": ONE, "strength": "strong"},
    ]
    version = model(scene, datasets=rows, git_commit="5d1c" * 10)
    version_data = load_version_data([version], at=None)[version.pk]
    assert [dataset.strongest.digest for dataset in version_data.datasets] == ["0badc0de", ONE]
    checks = {
        check.name: check.outcome
        for check in run_reproducibility_checks(version_data.provenance, ReproducibilityCheck())
    }
    assert checks["dataset"] == "fail"


def lock(md5, path="data/loans.parquet"):
    return (
        f"schema: '2.0'\nstages:\n  train:\n    cmd: x\n    deps:\n    - path: {path}\n"
        f"      hash: md5\n      md5: {md5}\n"
    ).encode()


def run(digest, source="s3://lake/data/loans.parquet"):
    return {
        "name": "loans", "context": "training", "digest": digest, "strength": "weak",
        "source": json.dumps({"uri": source}),
    }  # fmt: skip


def with_lock(scene, digest, md5, **options):
    version = model(scene, datasets=[run(digest, **options)])
    scene.evidence(version, lock(md5), kind="dvc")
    return version


def test_dvc_lock_detects_change_that_mlflow_digest_misses(scene):
    """MLflow's weak digest is equal on both sides, but the digests in dvc.lock differ."""
    mark_deployed(scene, with_lock(scene, "0badc0de", ONE))
    version = with_lock(scene, "0badc0de", TWO)
    result = compare_in_environment(with_project(scene, version))
    (line,) = result.comparison.data
    assert (line.name, line.change, line.sentence) == ("loans", "changed", "Different MD5.")
    assert line.new_said_by == "dvc.lock"
    assert result.panel.data_summary == "1 changed"
    assert result.panel.data_title == ("Data changes since credit 1.1.0 (deployed in staging)")
    (row,) = result.panel.data
    assert (row.old, row.new) == ("md5:111111111111…", "md5:222222222222…")
    assert (
        row.new_detail
        == "detects accidental changes, but not forgery (MD5), reported by the dvc.lock"
    )


def test_dvc_lock_for_another_file_is_separate_dataset(scene):
    version = with_lock(scene, "0badc0de", ONE, source="s3://lake/other.parquet")
    comparison = compare_in_environment(with_project(scene, version)).comparison
    assert [line.name for line in comparison.data] == ["loans", "data/loans.parquet"]
    assert build_comparison_panel(
        compare_versions(comparison.challenger, None, None, None), "staging"
    ).data


def test_checklist_uses_strongest_digest_and_includes_lock_in_inputs(scene):
    version = with_lock(scene, "0badc0de", ONE)
    version_data = compare_in_environment(with_project(scene, version)).comparison.challenger
    (dataset,) = (
        check
        for check in run_reproducibility_checks(version_data.provenance, ReproducibilityCheck())
        if check.name == "dataset"
    )
    assert dataset.outcome == "pass"
    (report,) = version_data.data
    assert f"sha256:{report.sha256}" in version_data.provenance_inputs
    assert f"sha256:{report.sha256}" not in version_data.inputs


def test_report_page_lists_datasets_with_digests(scene):
    version = model(scene)
    text = lock(ONE) + b"    - path: raw_loans.csv\n    - path: old.csv\n      md5: " + TWO.encode()
    report = build_report_display(scene.evidence(version, text + b"\n", kind="dvc"))
    assert report.facts == [
        ("total", "3"),
        ("weakest", "none"),
        ("data/loans.parquet", f"md5:{ONE}"),
        ("raw_loans.csv", "no digest"),
        ("old.csv", f"md5-dos2unix:{TWO} (weak)"),
    ]
