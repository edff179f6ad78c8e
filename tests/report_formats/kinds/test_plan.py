"""Terraform plans: destructive changes are counted, and resource values are never stored."""

import io
import json

import pytest

from report_formats import EvidenceRejected
from report_formats.kinds.terraform_plan import InfrastructurePlan
from report_formats.outcomes import EvidenceOutcome

SECRET = "hunter2"


def change(address, *actions, **more):
    kind = address.partition(".")[0]
    before = {"password": SECRET}
    return {
        "address": address,
        "type": kind,
        "change": {"actions": actions, "before": before},
        **more,
    }


def parse(*changes, **plan):
    document = {
        "format_version": "1.2",
        "resource_changes": changes,
        "variables": {"key": {"value": SECRET}},
        **plan,
    }
    return InfrastructurePlan().parse(io.BytesIO(json.dumps(document).encode()), limit=10**7)


def test_replacement_counts_as_destroy():
    parsed = parse(
        change("aws_db.main", "delete", "create"),
        change("aws_db.main", "delete", deposed="1a2b"),
        change("aws_db.main", "delete", deposed="1a2b"),
        change("aws_s3.logs", "create", "delete"),
        change("aws_s3.new", "create"),
        change("aws_s3.old", "forget", "create"),
        change("aws_s3.same", "no-op"),
        change("aws_ami.latest", "read", mode="data"),
    )
    facts = parsed.facts
    assert (facts["destroys"], facts["replace"], facts["delete"]) == (3, 2, 1)
    assert (facts["create"], facts["forget"]) == (2, 1)
    assert facts["by_type"]["aws_db"]["replace"] == 1
    assert facts["destroyed"] == ["aws_db.main", "aws_db.main", "aws_s3.logs"]
    assert SECRET not in json.dumps(facts)


def test_long_resource_key_is_redacted():
    facts = parse(change(f'aws_secret.all["{SECRET * 9}"]', "delete")).facts
    assert facts["destroyed"] == ['aws_secret.all["…"]']


def test_unknown_action_with_delete_counts_as_destroy():
    assert parse(change("a.b", "delete", "wait", "create")).facts["destroys"] == 1


@pytest.mark.parametrize(
    ("plan", "outcome"),
    [({}, "pass"), ({"errored": True}, "error"), ({"complete": False}, "inconclusive")],
)
def test_empty_plan_passes_unless_errored_or_partial(plan, outcome):
    assert parse(**plan).outcome is EvidenceOutcome(outcome)


def test_unsupported_format_version_is_rejected():
    with pytest.raises(EvidenceRejected, match="format version 2"):
        parse(format_version="2.0")
