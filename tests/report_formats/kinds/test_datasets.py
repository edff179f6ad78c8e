"""Dataset reports identify data by digest or by Delta table version."""

import io
import json

import pytest

from releases.gates.engine import compile_rule
from report_formats import EvidenceRejected
from report_formats.kinds.datasets import MAX_DATASETS, DatasetsParser
from report_formats.outcomes import EvidenceOutcome

TABLE = "5fba94ed-9794-4965-ba6e-6ee3c0d22af9"
LOANS = {
    "name": "loans",
    "context": "training",
    "source": "s3://lake/loans",
    "delta": {"id": TABLE, "version": 214, "timestamp": 1790000000000, "operation": "MERGE"},
}
SHA = {"name": "validation", "digest": "sha256:" + "a" * 64}


def report(*datasets, **more):
    return {"schema": "gatehouse.datasets/v1", "datasets": list(datasets), **more}


def parse(document, limit=10**7):
    raw = document if isinstance(document, bytes) else json.dumps(document).encode()
    return DatasetsParser().parse(io.BytesIO(raw), limit=limit)


def report_with(base, **changes):
    return report({**base, **changes})


def delta(**changes):
    return report_with(LOANS, delta={**LOANS["delta"], **changes})


def test_delta_digest_has_table_id_and_version():
    parsed = parse(report(LOANS, SHA))
    loans, validation = parsed.facts["datasets"]
    assert parsed.outcome is EvidenceOutcome.PASS
    assert (loans["digest"], loans["algorithm"]) == (f"delta:{TABLE}@214", "delta")
    assert (loans["strength"], loans["cryptographic"]) == ("strong", False)
    assert loans["delta"]["timestamp"] == "2026-09-21T14:13:20Z"
    assert validation["cryptographic"] is True
    assert parsed.summary == ("2 datasets: loans, validation; all with a strong digest.")


def test_gate_expression_can_select_a_dataset():
    facts = parse(report(LOANS, SHA)).facts
    rule = 'evidence.datasets.exists(d, d.name == "loans" && d.delta.version >= 200)'
    assert compile_rule(rule).evaluate({"evidence": facts})


def test_dataset_without_digest_has_strength_none():
    facts = parse(report(LOANS, {"name": "postcodes"})).facts
    assert (facts["weakest"], facts["none"], facts["strong"]) == ("none", 1, 1)


def test_report_without_datasets_is_inconclusive():
    assert parse(report()).outcome is EvidenceOutcome.INCONCLUSIVE


def test_same_dataset_can_appear_in_two_contexts():
    assert parse(report({**SHA, "context": "a"}, {**SHA, "context": "b"})).facts["total"] == 2


@pytest.mark.parametrize(
    ("document", "message"),
    [
        (b"version: 1", "The report is not valid JSON"),
        ([], 'A dataset report must be a JSON object with "schema": "gatehouse.datasets/v1".'),
        ({"schema": "other"}, 'with "schema": "gatehouse.datasets/v1".'),
        (report(extra=1), "has fields that gatehouse.datasets/v1 does not define: extra."),
        (report() | {"datasets": {}}, "must have a list named datasets"),
        (report("loans"), "datasets[0] must be an object with a name"),
        (report_with(SHA, path="x"),
         "datasets[0] has fields that gatehouse.datasets/v1 does not define: path."),
        (report_with(SHA, name=" "), "datasets[0].name must be a string of 1 to 200 characters."),
        (report_with(SHA, source=1), "datasets[0].source must be a string of at most 1000 characters."),
        (report_with(SHA, digest="abc"), "datasets[0].digest must start with an algorithm"),
        (report_with(SHA, digest=1), "datasets[0].digest must start with an algorithm"),
        (report_with(SHA, digest="sha256:ab"),
         "datasets[0].digest is not a valid sha256 digest. Expected 64"),
        (report_with(SHA, digest="etag:a b"), "datasets[0].digest must have a value of 1 to 200"),
        (report_with(LOANS, digest=SHA["digest"]), "datasets[0] has both digest and delta"),
        (report_with(LOANS, delta=214), "datasets[0].delta must be an object"),
        (delta(user="x"), "datasets[0].delta has fields that gatehouse.datasets/v1 does not define: user."),
        (delta(id=""), "datasets[0].delta.id must be the table ID"),
        (delta(version="214"), "datasets[0].delta.version must be a non-negative integer."),
        (delta(version=True), "datasets[0].delta.version must be a non-negative integer."),
        (delta(timestamp="yesterday"), "datasets[0].delta.timestamp is not a valid timestamp"),
        (delta(timestamp="2026-09-01T00:00:00"), "datasets[0].delta.timestamp has no time zone"),
        (report_with(SHA, rows=-1), "datasets[0].rows must be a non-negative integer."),
        (report(SHA, SHA), "The dataset validation is listed twice."),
        (
            report(*({"name": f"d{n}"} for n in range(MAX_DATASETS + 1))),
            f"The report has more than {MAX_DATASETS} datasets.",
        ),
    ],
    ids=[
        "yaml", "list", "schema", "member", "no-list", "text", "member-of-one", "no-name", "source",
        "no-algorithm", "number", "short", "spaces", "both", "delta-number", "delta-member", "no-id",
        "version-text", "version-truth", "no-time", "no-zone", "rows", "twice", "many",
    ],
)  # fmt: skip
def test_invalid_report_is_rejected(document, message):
    with pytest.raises(EvidenceRejected) as error:
        parse(document)
    assert message in str(error.value)
