"""What the change report shows for a deployment."""

import pytest

from assurance.packs.change_summary import ChangeSummary
from catalog.actions.add_identity import add_identity
from deployments.actions.start_report_only import start_report_only
from releases.models import Approval
from tests.assurance.change_report.report import (
    read_rows,
    run_check,
    store_as_version_0_5,
    summarize,
)
from tests.deployments.report_only.team import TOKEN, ReportOnlyTeam
from tests.portal.pages.sample_project import FAILED, PASSED
from tests.releases.team import Team

pytestmark = pytest.mark.django_db

OTHER_ARTIFACT = {
    "name": "tests",
    "evidence": "junit",
    "expression": "evidence.failed == 0",
    "applies_to": {"kinds": ["model"]},
}
ADVISORY = {
    "name": "tests",
    "evidence": "junit",
    "expression": "evidence.failed == 0",
    "on_fail": "warn",
}
TOLERANT = {"name": "tests", "evidence": "junit", "expression": "evidence.failed < 100"}


def store_as_version_0_4():
    store_as_version_0_5(summary=None, tests="", unknown_authors=None)


def test_clean_change_ignores_later_uploads():
    team = Team()
    version = team.build("ben", "ben")
    request = team.request(version, reason="Fix PAY-7 for UTF-8.", ticket="OPS-1")
    team.approve(request, team.cai)
    team.ship(request)
    team.upload(version, FAILED)
    team.request(team.build("cai"))

    [row] = read_rows()

    assert summarize(row) == ("passed", "yes", [])
    assert (row.service, row.version, row.tickets) == (
        "api",
        request.release.version,
        ["OPS-1", "PAY-7"],
    )
    assert (row.commits[0], len(row.commits), row.commit_count) == (version.commit, 2, 2)
    assert [person.username for person in row.authors] == ["ben"]
    [approver] = row.approvers
    assert approver.person.name == team.cai.display_name
    assert approver.approved_at == Approval.objects.get().given_at

    store_as_version_0_4()
    [old] = read_rows()
    assert (summarize(old), old.authors, old.commits) == (
        summarize(row),
        row.authors,
        [version.commit],
    )
    assert old.is_reconstructed and not row.is_reconstructed
    assert "Reconstructed" in old.notes[0]


@pytest.mark.parametrize(
    ("gates", "report", "tests", "status"),
    [
        pytest.param([], PASSED, "not_checked", "nothing", id="no gate"),
        pytest.param([OTHER_ARTIFACT], None, "not_checked", "nothing", id="gate checked nothing"),
        pytest.param([OTHER_ARTIFACT], FAILED, "failed", "exceptions", id="unread failure"),
        pytest.param([ADVISORY], FAILED, "failed", "exceptions", id="warning"),
        pytest.param([TOLERANT], FAILED, "failed", "exceptions", id="tolerated failure"),
    ],
)
def test_tests_that_did_not_pass(gates, report, tests, status):
    team = Team(gates=gates)
    team.ship(team.request(team.build("ben", report=report)))

    for _ in range(2):
        assert (read_rows()[0].tests, run_check("tests-passed").standing) == (tests, status)
        store_as_version_0_4()


def test_waiver_and_rollback_are_listed_without_failing_a_check():
    team = Team(roles=[("sam", "security")])
    first = team.ship(team.request(team.build("ben")))
    waived = team.request(team.build("ben", report=FAILED))
    team.waive(waived, by=team.sam)
    team.ship(team.refresh(waived))
    team.ship(team.roll_back(first, by=team.cai))

    _, waiver, rollback = read_rows()

    assert summarize(waiver) == ("waived", "yes", ["waiver"])
    assert f"{team.sam.display_name}: Flaky." in waiver.exceptions[0].message
    assert summarize(rollback) == ("passed", "yes", ["rollback"])
    assert run_check("exceptions-used").listed_count == 2
    assert run_check("tests-passed").standing == "met"


@pytest.mark.parametrize(
    ("owner", "independent", "codes"), [("ben", "yes", []), ("cai", "no", ["self_approved"])]
)
def test_unknown_author_is_judged_once_linked(owner, independent, codes):
    team = Team(protected=False, separation_of_duties={"unknown_authors": "allow"})
    request = team.request(team.build("private@example.org"))
    team.approve(request, team.cai)
    team.ship(request)

    [row] = read_rows()
    assert summarize(row) == ("passed", "unknown", ["unknown_author"])
    assert [person.name for person in row.authors] == ["private@example.org"]
    assert (
        run_check("authors-known").standing
        == run_check("makers-did-not-sign").standing
        == "nothing"
    )

    add_identity(getattr(team, owner), kind="email", value="private@example.org", by=team.admin)

    [row] = read_rows()
    assert summarize(row) == ("passed", independent, codes)
    assert [person.username for person in row.authors] == [owner]
    assert run_check("authors-known").standing == "met"


def test_cross_review_is_independent():
    team = Team(size=2)
    team.ship(team.request(team.build("ann", "ben")))

    [row] = read_rows()
    assert summarize(row) == ("passed", "yes", [])
    assert row.notes[0].startswith("Cross review")
    summary = ChangeSummary()
    list(summary.collect([row]))
    [printed] = summary.document["rows"]
    assert printed["exceptions"] == ""  # only these are bold
    assert printed["notes"].startswith("Note: Cross review")


def test_unknown_authors_of_an_import_affect_no_control():
    team = Team(separation_of_duties={"unknown_authors": "allow"})
    team.ship(team.request(team.build()))
    store_as_version_0_5(imported={"exempt": []})

    assert summarize(read_rows()[0]) == ("passed", "unknown", ["import"])
    assert (
        run_check("authors-known").not_shown_count
        == run_check("makers-did-not-sign").not_shown_count
        == 0
    )


def test_waiver_for_a_missing_report_fails_no_check():
    team = Team(roles=[("sam", "security")])
    request = team.request(team.build("ben", report=None))
    team.waive(request, by=team.sam)
    team.ship(team.refresh(request))

    assert summarize(read_rows()[0]) == ("waived", "yes", ["waiver"])
    assert run_check("evidence-attached").exceptions == 0


def test_change_without_approval_is_not_independent():
    team = Team(approvals=[])
    team.ship(team.request(team.build("ben")))

    assert summarize(read_rows()[0]) == ("passed", "no", ["not_approved"])


def test_report_only_deployments_with_and_without_a_release():
    team = ReportOnlyTeam()
    team.deploy(team.request(team.build("ben", report=FAILED)))
    start_report_only(team.production, release="lost", token=TOKEN, by=team.ci)
    start_report_only(team.staging, release="lost", token=TOKEN, by=team.ci)
    team.set_mode(tier="development")

    rows = {row.kind: row for row in read_rows(tier="production")}

    assert summarize(rows["promotion"]) == ("failed", "no", ["report_only", "tests_failed"])
    assert summarize(rows["unregistered"]) == ("not_checked", "no", ["report_only"])
    assert (rows["unregistered"].change_request, rows["unregistered"].version) == (None, "lost")
    assert len(read_rows()) == 3
