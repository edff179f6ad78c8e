"""The PDF report shows the username where its font cannot print a name."""

from datetime import UTC, datetime

import pytest

from assurance.change_report.row import Approver, Person, ReportRow
from assurance.packs.completeness import CompletenessStatement
from assurance.packs.model_record.files import ModelRecord
from assurance.packs.printable_text import replace_unprintable_names
from assurance.packs.recorded_change import ReconstructedChangeRequest, RecordedApproval
from assurance.packs.report import render_pack_report
from assurance.packs.samples import SampledChange
from assurance.packs.scope import PackScope

AT = datetime(2026, 11, 20, tzinfo=UTC)
USERNAMES = {"usr_1": "mkim", "usr_2": "mkim2"}


def render(author, approver):
    row = ReportRow(
        pk=1, project="shop", environment="production", deployed_at=AT, kind="promotion",
        result="succeeded", authors=[Person(author, "mkim", "usr_1")],
        approvers=[Approver(Person(approver, "mkim2", "usr_2"), AT)],
    )  # fmt: skip
    approval = RecordedApproval("e", "usr_2", approver, "approved", "r", "2026", "sha256:0", "")
    change = ReconstructedChangeRequest(
        "CR-1", requester="usr_1", requester_name=author, signatures=[approval]
    )
    statement = CompletenessStatement()
    list(statement.changes.collect([row]))
    metadata = {
        "pack": 1, "requested_at": AT.isoformat(), "requested_by": "usr_1", "time_stamps": [],
        "log": {"origin": "x", "size": 3, "root": "00"},
    }  # fmt: skip
    samples = [SampledChange(change, [], {}, {}, row)]
    return render_pack_report(metadata, PackScope(), statement, samples, usernames=USERNAMES)


def test_people_with_the_same_name_get_their_own_usernames():
    assert render("김민준", "김민준") == render("mkim", "mkim2") != render("Kim", "Kim")


@pytest.mark.parametrize(
    ("name", "shown"), [("渡辺 Ken", "mkim"), ("Ольга", "Ольга"), ("Zoe\u0308", "Zoe\u0308")]
)
def test_only_unprintable_names_are_replaced_in_a_model_record(name, shown):
    record = ModelRecord([])
    record.add("inventory", {"owner": {"name": name, "pseudonym": "usr_1"}})
    [row] = replace_unprintable_names(record, USERNAMES).rows["inventory", None]
    assert row["owner"]["name"] == shown
