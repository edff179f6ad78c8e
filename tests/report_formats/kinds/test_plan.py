"""Plans: what would be destroyed is counted, and no value of a resource leaves the file."""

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


def read(*changes, **plan):
    document = {
        "format_version": "1.2",
        "resource_changes": changes,
        "variables": {"key": {"value": SECRET}},
        **plan,
    }
    return InfrastructurePlan().parse(io.BytesIO(json.dumps(document).encode()), limit=10**7)


def test_what_is_replaced_is_destroyed_too():
    parsed = read(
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


def test_a_long_key_may_be_a_secret():
    facts = read(change(f'aws_secret.all["{SECRET * 9}"]', "delete")).facts
    assert facts["destroyed"] == ['aws_secret.all["…"]']


def test_a_new_action_that_deletes_is_taken_for_a_replacement():
    assert read(change("a.b", "delete", "wait", "create")).facts["destroys"] == 1


@pytest.mark.parametrize(
    ("plan", "outcome"),
    [({}, "pass"), ({"errored": True}, "error"), ({"complete": False}, "inconclusive")],
)
def test_no_change_is_a_result_and_half_a_plan_is_none(plan, outcome):
    assert read(**plan).outcome is EvidenceOutcome(outcome)


def test_a_format_of_the_future_is_refused():
    with pytest.raises(EvidenceRejected, match="format 2"):
        read(format_version="2.0")
