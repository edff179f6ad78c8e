"""A request that starts or closes keeps its last evaluation."""

import pytest
from django.utils import timezone

from catalog.actions.add_identity import add_identity
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.erase_user import erase_user
from catalog.actions.request_erasure import request_erasure
from catalog.actions.set_global_permissions import set_global_permissions
from deployments.runner.deploy import run_deployment
from releases.actions.reject import reject
from releases.actions.withdraw import withdraw
from releases.models import ChangeRecord, ChangeRequest, GateResult, RecordCorrection
from tests.assurance.change_facts.comparison import store
from tests.assurance.change_report.report import api_client, read_rows, store_as_version_0_5
from tests.catalog.protection.test_delegate_consent import propose
from tests.portal.pages.sample_project import FAILED
from tests.releases.team import Team

pytestmark = pytest.mark.django_db

ENDINGS = {
    "deployed": lambda team, request: team.ship(request),
    "rejected": lambda team, request: reject(
        request.number, statement_digest=request.statement.digest, comment="No.", by=team.cai
    ),
    "withdrawn": lambda team, request: withdraw(request.number, by=team.ann),
    "expired": lambda team, request: ChangeRequest.objects.open().update(expires_at=timezone.now()),
}


@pytest.mark.parametrize("state", ENDINGS)
def test_closed_request_keeps_its_risks_and_commits(state):
    team = Team()
    first = team.ship(team.request(team.build("ann")))
    version = team.build("ben", by=team.ben)
    request = team.request(version)
    client, url = api_client(team.ann), f"/api/v1/change-requests/{request.number}/"
    risks = client.get(url).json()["risks"]
    assert risks and not ChangeRecord.objects.filter(pk=request.pk).exists()

    ENDINGS[state](team, request)
    team.ship(team.request(team.build("ben")))

    assert team.refresh(request).state == state
    assert client.get(url).json()["risks"] == risks
    page = team.browser(team.ann).get(f"/change-requests/{request.label}/")
    assert [risk.code for risk, *_ in page.context["risks"]] == [risk["code"] for risk in risks]
    [commit] = page.context["commits"].new
    assert (commit.id, commit.authors) == (version.commit, ["ben@example.com"])
    assert not page.context["commits"].taken_back
    assert page.context["passage"]["old_release"] == first.release.version


def test_report_that_arrives_just_before_the_start_is_recorded():
    team = Team(gates=[])
    version = team.build("ben", report=None)
    request = team.request(version)
    team.approve(request, team.cai)
    team.upload(version, FAILED)
    run_deployment(request.number, worker="celery@one")
    assert team.approve(request, team.cai) == "queued"

    record = team.ship(request).record

    assert record.tests == "failed"
    assert "failed_report" in [risk["code"] for risk in record.risks]


def test_sweep_reconstructs_the_requests_that_an_earlier_version_closed():
    team = Team()
    deployed = team.ship(team.request(team.build("ben")))
    withdrawn = withdraw(team.request(team.build("ben")).number, by=team.ann)
    team.request(team.build("ben"))
    fields = ("pk", "tier", "tests", "commits", "result", "was_deployed_earlier", "version_ids")
    recorded = list(ChangeRecord.objects.order_by("pk").values(*fields))
    for row in recorded:
        assert row["result"].pop("basis") == "commit_addresses"  # earlier versions did not store it
    store_as_version_0_5()

    store()

    assert [row["pk"] for row in recorded] == [deployed.pk, withdrawn.pk]
    assert (
        list(ChangeRecord.objects.filter(is_reconstructed=True).order_by("pk").values(*fields))
        == recorded
    )
    assert "Reconstructed" in team.read(deployed, team.ann)


@pytest.mark.parametrize("is_corrected", [True, False])
def test_erasure_leaves_no_name_or_address_and_changes_no_result(is_corrected):
    team = Team(protected=False, roles=[("tomas", "developer")])
    version = team.build("Home@example.org")
    first = team.request(version)
    reject(
        first.number,
        statement_digest=first.statement.digest,
        comment="My private doubt.",
        by=team.tomas,
    )
    team.ship(team.request(version))
    add_identity(team.tomas, kind="email", value="home@example.org", by=team.admin)
    if is_corrected:
        read_rows()

    def read_stored():
        return str(
            [
                *ChangeRecord.objects.values(),
                *RecordCorrection.objects.values(),
                *GateResult.objects.values(),
            ]
        ).lower()

    personal = ("tomas", "home@", "private doubt")
    assert [text for text in personal if text not in read_stored()] == []
    officer = set_global_permissions(team.cai, permissions=["manage_privacy"], by=team.admin)
    erasure = request_erasure(team.tomas, basis="not_needed", by=officer)
    confirm_erasure(erasure.pk, by=team.admin)
    erase_user(erasure.pk)

    [row] = read_rows()
    assert [text for text in personal if text in read_stored()] == []
    assert (row.independent, [person.name for person in row.authors]) == (
        "yes",
        [team.tomas.pseudonym],
    )


def test_absent_users_own_approval_is_independent_after_the_author_approved_as_their_delegate():
    team = Team(roles=[("dora", "viewer")])
    change = propose(team.ann, "release-manager", team.dora, by=team.admin)
    approve_config_change(change, by=team.ann)
    request = team.request(team.build("dora"))
    assert team.approve(request, team.dora) == "awaiting_approval"
    team.approve(request, team.ann)
    team.ship(request)

    [row] = read_rows()
    assert (row.independent, row.exceptions) == ("yes", [])


def test_approval_by_an_authors_delegate_is_noted_as_cross_review():
    team = Team(3, roles=[("dora", "viewer")])
    change = propose(team.ann, "release-manager", team.dora, by=team.admin)
    approve_config_change(change, by=team.ann)
    request = team.request(team.build("ann"))
    team.approve(request, team.dora, team.ben)
    team.ship(request)

    [row] = read_rows()
    assert (row.independent, row.exceptions) == ("yes", [])
    assert row.notes[0].startswith("Cross review")
