"""An adverse fact in a passing report is a risk under every policy."""

import io
import json

import pytest

from releases.actions.add_evidence import add_evidence
from report_formats.discovery import get_evidence_kind, get_uploadable_kinds
from tests import factories

NEEDS_A_THRESHOLD = "it has measurements, which only a gate can judge"
KINDS_WITHOUT_ADVERSE_FACTS = {
    "coverage": NEEDS_A_THRESHOLD,
    "document": "it is not parsed",
    "fairness": "the model comparison has the risk",
    "great_expectations": "any problem fails it",
    "image_index": "it only lists platforms",
    "metrics": NEEDS_A_THRESHOLD,
    "model_signature": "it passes only if it is verified",
    "provenance": "it passes only if it is verified",
    "sarif": "its findings are risks by name",
    "sbom": "only a policy can say which licenses are a problem",
    "scorecard": NEEDS_A_THRESHOLD,
    "skipped_reports": "it never passes",
    "vex": "suppressed findings are risks by name",
}


def plan(*actions, **fields):
    change = {"address": "aws_db_instance.main", "change": {"actions": actions}}
    return {"format_version": "1.2", "resource_changes": [change], **fields}


def upload(version, document, by):
    add_evidence(version, stream=io.BytesIO(json.dumps(document).encode()), by=by)


def test_every_kind_declares_its_adverse_facts():
    kinds = get_uploadable_kinds()
    assert {kind.kind for kind in kinds if not kind.adverse_facts} == set(
        KINDS_WITHOUT_ADVERSE_FACTS
    )
    for kind in kinds:
        for fact in kind.adverse_facts:
            assert {fact.name.partition(".")[0], fact.listed_in, fact.above} <= {"", *kind.facts}


@pytest.mark.parametrize(
    ("kind", "facts", "expected"),
    [
        ("junit", {"passed": 9, "skipped": 2}, ""),
        ("junit", {"passed": 1, "skipped": 9}, "More tests were skipped than passed: 9"),
        ("evidently", {"drift": {"drifted": list("abcd")}}, "Drifted columns: a, b, c and 1 more"),
        ("llm_eval", {"limited": True}, "Only a subset of the samples was evaluated"),
        ("load", {}, ""),
    ],
)
def test_counts_lists_and_flags_are_described(kind, facts, expected):
    assert (
        "".join(fact.describe(facts) for fact in get_evidence_kind(kind).adverse_facts) == expected
    )


@pytest.mark.parametrize(
    "gates", [[], [{"name": "plan", "evidence": "plan", "expression": "true"}]]
)
@pytest.mark.parametrize(
    "document", [plan("delete"), plan("create", "delete"), plan("delete", complete=False)]
)
def test_plan_that_deletes_a_resource_is_a_serious_risk(project, gates, document):
    project.activate(gates=gates)
    version = project.build()
    request = project.request(version)
    upload(version, document, project.ci)
    message = project.get_risks(request)["adverse_fact"]
    assert message.startswith("Resources to delete or replace: aws_db_instance.main")
    assert project.get(request)["risks"][0]["severity"] == "serious"
    assert message in project.read_overview(request)


@pytest.mark.reasons("adverse_fact")
def test_fact_follows_the_content_until_ci_reruns_the_check(project):
    project.activate(gates=[])
    version = project.build()
    other = factories.version(factories.project("lending"), "api", digest=version.digest)
    upload(other, plan("delete"), factories.admin())
    request = project.request(project.build("copy", digest=version.digest))
    assert "adverse_fact" not in project.get_risks(request)
    upload(version, plan("delete"), project.ci)
    upload(version, plan("update"), project.world.priya)
    assert "replaced by a manual upload" in project.get_risks(request)["adverse_fact"]
    upload(version, plan("no-op"), project.ci)
    assert "adverse_fact" not in project.get_risks(request)
