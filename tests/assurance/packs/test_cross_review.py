"""Controls, packs and verifiers judge cross review and confirmations as the evaluation does."""

import csv
import json
from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from audit.verify import gatehouse_verify as verifier
from catalog.actions.add_identity import add_identity
from catalog.actions.issue_token import issue_token
from catalog.models import ArtifactVersion
from tests import factories
from tests.assurance.change_report.report import read_rows, store_as_version_0_5
from tests.assurance.controls.test_checks import run_check
from tests.assurance.packs.pack_builder import assert_released_verifier_accepts
from tests.assurance.packs.test_untampered_packs import assert_verified
from tests.audit.verify.in_memory_log import entry
from tests.catalog.protection.helpers import approved
from tests.releases.approvals.conditions.scenario import ENGINEERING, MixedTeam, rule
from tests.releases.approvals.duties.helpers import delegate
from tests.releases.team import Team, author
from tests.support.api_clients import TokenClient


def get_findings(name="makers-did-not-sign"):
    return [row.why for row in run_check(name, projects=("orders",)).shown]


def test_a_pack_with_a_confirmation_passes_this_verifier_and_the_released_one(
    pack_builder, tmp_path
):
    team = Team(2)
    first = team.ship(team.request(team.build("ann", "ben", "stranger"), by=team.ann))
    team.ship(team.request(team.build("ann", "ben")))
    team.ship(team.roll_back(first, by=team.ann))
    assert get_findings() == get_findings("requester-did-not-sign") == []
    assert_verified(pack_builder, tmp_path)
    with (tmp_path / "pack/population/change_requests.csv").open(encoding="utf-8-sig") as file:
        row = next(csv.DictReader(file))
    assert (row["approved_by"], row["confirmed_by"]) == (team.ben.pseudonym, team.ann.pseudonym)

    assert_released_verifier_accepts(tmp_path / "pack", "--log-key", pack_builder.vkey)


def test_packs_of_approvals_by_authors_of_other_parts_pass_released_verifiers(
    pack_builder, tmp_path
):
    team = MixedTeam("model-and-service", size=2)
    trainer_approves_image = team.request(team.train(trainer="ben"), team.build("ann"))
    assert team.approve(trainer_approves_image, team.ben, team.rita) == "queued"
    team.ship(trainer_approves_image)

    only_reviewer_trained = team.request(team.train(trainer="rita"), team.build("ann"))
    assert team.approve(only_reviewer_trained, team.rita, team.ben, team.otto) == "queued"
    team.ship(only_reviewer_trained)

    approved(lambda: delegate(team, team.rita, "risk", team.sam), by=team.rita)
    delegate_approves = team.request(team.train())
    assert team.approve(delegate_approves, team.sam) == "queued"
    team.ship(delegate_approves)

    for check in ("makers-did-not-sign", "requester-did-not-sign", "production-changes-approved"):
        assert get_findings(check) == []
    assert [(row.independent, row.exceptions) for row in read_rows()] == [("yes", [])] * 3
    assert_verified(pack_builder, tmp_path)
    assert_released_verifier_accepts(tmp_path / "pack", "--log-key", pack_builder.vkey)


def test_pack_verifies_if_a_rule_stops_applying_before_the_approvals(pack_builder, tmp_path):
    team = MixedTeam(approvals=[ENGINEERING, rule("security", gates=["tests"])])
    request = team.request(team.build("ann", "ben"))
    # An earlier evaluation of the same statement announced one more rule.
    request.rules = [*request.rules, {**request.rules[0], "name": "security"}]
    request.save(update_fields=["rules"])
    announcements = Event.objects.filter(
        stream=request.audit_stream, type="releases.awaiting_approval"
    )
    team.ship(team.refresh(request))
    assert announcements.count() == 2
    assert_verified(pack_builder, tmp_path)


def test_the_creator_of_a_release_may_approve_a_rollback_to_it(pack_builder, tmp_path):
    team = Team(2)
    first = team.ship(team.request(team.build("ann"), by=team.ann))
    team.ship(team.request(team.build("ann")))
    assert team.ship(team.roll_back(first, by=team.ben)).approvals.get().person == team.ann
    assert get_findings() == []
    assert_verified(pack_builder, tmp_path)


@pytest.mark.parametrize("doubt", [{"by_authors": [1]}, {"needs_two_people": True}, {}])
def test_the_verifier_reports_a_missing_second_person(doubt):
    report = verifier.Report()
    replay = verifier.HistoryReplay(report)
    events = {
        "submitted": {},
        "approved": {"approval": 1},
        "all_rules_met": {"counted": [{"approval": 1}], **doubt},
    }
    for number, (kind, data) in enumerate(events.items()):
        raw = entry(number, stream="change-request/1", seq=number + 1, kind=f"releases.{kind}")
        text = json.dumps(data, separators=(",", ":"), sort_keys=True)
        raw = raw.replace(b'"data":{}', b'"data":' + text.encode())
        replay.replay(verifier.Event.from_entry(number, b"", verifier.parse_entry(raw)))
    assert any("without a second person" in text for *_, text in report.findings) == bool(doubt)


def test_an_author_who_approved_alone_is_an_exception(db):
    team = Team(2)
    request = team.ship(team.request(team.build("ann", "ben")))
    request.approvals.filter(person=team.ben).update(voided_at=timezone.now())
    store_as_version_0_5()
    assert len(get_findings()) == 1


@pytest.mark.parametrize(("owner", "count"), [("ann", 1), ("ben", 0)])
def test_one_approval_is_unproven_until_the_author_is_known(db, owner, count):
    team = Team(separation_of_duties={"unknown_authors": "allow"})
    team.ship(team.request(team.build("7+octocat@users.noreply.github.com noreply@github.com")))
    assert (
        "could be an approver"
        in run_check("makers-did-not-sign", projects=("orders",)).not_shown[0].why
    )
    add_identity(getattr(team, owner), kind="scm_login", value="octocat", by=team.admin)
    assert ["also contributed" in why for why in get_findings()] == [True] * count


@pytest.mark.parametrize(("approver", "count"), [("ann", 1), ("ben", 0)])
def test_an_approval_by_the_issuer_of_the_ci_token_is_recorded(db, approver, count):
    team = Team(protected=False, roles=[("ann", "project-admin")])
    tomorrow = timezone.now() + timedelta(days=1)
    _, token = issue_token(
        team.ci, name="ci", scopes=["artifacts"], expires_at=tomorrow, by=team.ann
    )
    body = {
        "artifact": "api",
        "kind": "image",
        "version": "1",
        "digest": factories.digest("api"),
        "source": {"authors": [author("cai")]},
    }
    response = TokenClient(token).post("/api/v1/projects/orders/artifact-versions/", body)
    version = ArtifactVersion.objects.get(pk=response.json()["id"])
    team.upload(version)
    request = team.request(version)
    team.approve(request, getattr(team, approver))
    team.ship(request)
    assert run_check("token-issuers-approved", projects=("orders",)).listed_count == count
    [row] = read_rows()
    assert (["token" in note for note in row.notes].count(True), row.exceptions) == (count, [])
