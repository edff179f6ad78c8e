"""A name in a registry can exclude a person, but only a voucher lets one approval suffice."""

from datetime import timedelta

import pytest
from django.db import transaction
from django.utils import timezone

from catalog import erasure as catalog_erasure
from catalog.actions.add_authors import add_authors
from catalog.actions.identity_claims import claim_identity
from catalog.actions.issue_token import issue_token
from catalog.artifacts.unmatched_authors import find_unmatched_authors
from catalog.errors import DigestConflict, InvalidState, NotPermitted
from catalog.models import Environment, IdentityClaim, User
from models_registry import erasure
from models_registry.models import ModelVersion, Voucher
from releases.approvals.duties.involvement import find_model_authors
from releases.contents.training_commits import find_reviewed_commit
from releases.models import ChangeRecord, RecordCorrection
from releases.policy_presets import get_policy_presets
from releases.policy_presets.updates import get_preset_update, list_former_documents
from releases.records.corrections import update_records
from tests import factories
from tests.guarantees.inputs.responsibility import (
    counts_as_author,
    is_excluded,
    shows_responsibility,
)
from tests.models_registry.vouchers.scenario import COMMIT, TrainingTeam
from tests.releases.team import author
from tests.support.api_clients import TokenClient
from tests.support.erasure_events import record_pruned

pytestmark = pytest.mark.django_db

OTHER_DIGEST = f"sha256:{'0' * 64}"


@pytest.fixture
def team(anna):
    return TrainingTeam(anna)


def needs_two(team, request) -> bool:
    """Return whether the model reviewer's approval leaves the request waiting."""
    return team.approve(team.refresh(request), team.rita) == "awaiting_approval"


@pytest.mark.parametrize("name", ["colleague", "airflow", "root", ""])
def test_name_in_the_registry_proves_nothing(team, name):
    team.link(factories.person("colleague"), "colleague")
    team.link(team.ci, "airflow")
    version = team.train(name)
    request = team.request_automatically()
    assert needs_two(team, request)
    page = team.read(request, team.ann)
    assert "churn 1 has no voucher" in page
    assert f"/model-versions/{version.pk}/" in page
    assert team.get_independence(request) == "yes"
    assert request.approvals.count() == 2


@pytest.mark.parametrize("name", ["root", "jovyan@example.org", "", "mei"])
def test_one_approval_suffices_after_the_trainer_vouches(team, name):
    team.vouch(team.train(name), team.mei)
    assert not team.project.releases.exists()
    assert find_unmatched_authors(team.project) == []
    request = team.request_automatically()
    assert not needs_two(team, request)
    assert "vouched for by Mei" in " ".join(team.read(request, team.ann).split())
    assert team.get_independence(request) == "yes"


def test_voucher_completes_an_open_request_without_invalidating_its_approval(team):
    version, request = team.train(), team.request_automatically()
    assert needs_two(team, request)
    page = team.browser(team.mei).post(f"/model-versions/{version.pk}/vouch/", follow=True)
    assert "You vouched for churn 1" in page.text
    assert "Vouch for version" not in page.text
    assert team.refresh(request).state == "queued"
    assert request.approvals.get().voided_at is None


def test_voucher_waits_for_the_digest_of_an_unfinished_run(team):
    version = team.train(finished=False)
    assert team.vouch(version, team.mei).digest == ""
    team.writer.end(version.run_id)
    team.registry.make_due()
    team.registry.sync()
    assert Voucher.objects.get().digest == team.registry.version("churn").digest
    assert not needs_two(team, team.request_automatically())


def test_voucher_for_other_files_does_not_count(team):
    version = team.train(finished=False)
    team.vouch(version, team.mei, digest=OTHER_DIGEST)
    team.writer.end(version.run_id)
    team.registry.make_due()
    team.registry.sync()
    assert needs_two(team, team.request_automatically())
    assert "has other files" in team.browser(team.ann).get(f"/model-versions/{version.pk}/").text
    with pytest.raises(DigestConflict):
        team.vouch(version, team.ben, digest=OTHER_DIGEST)


def test_voucher_covers_a_copy_but_not_other_files_with_the_same_tags(team):
    first = team.train()
    team.vouch(first, team.mei)
    team.writer.version("churn", source=first.source, run_id=first.run_id)
    other = team.train(tags=first.run_tags)
    assert team.registry.version("churn", 2).artifact_version.vouched_by == [team.mei.pk]
    assert not other.artifact_version.is_vouched_for


@shows_responsibility("vouch_for_version")
def test_person_who_vouches_counts_as_an_author(anna):
    team = TrainingTeam(anna, roles=[("rita", "data-scientist")])
    version = team.train("mei")
    team.vouch(version, User.objects.get(pk=team.rita.pk))
    assert counts_as_author(team.rita, team.request_automatically())
    assert team.rita.pk in find_model_authors([team.registry.version("churn").artifact_version])


@pytest.mark.parametrize("is_confirmed", [True, False])
def test_linked_or_claimed_name_still_excludes_after_a_voucher(team, is_confirmed):
    if is_confirmed:
        team.link(team.rita, "rk")
    else:
        IdentityClaim.objects.create(user=team.rita, kind="mlflow", value="rk")
    team.vouch(team.train("rk"), team.mei)
    assert counts_as_author(team.rita, team.request_automatically())


@pytest.mark.parametrize("is_vouched", [False, True])
def test_pending_claim_to_a_trainers_name_is_shown_before_any_request(team, is_vouched):
    page, version = "/projects/orders/unmatched-authors/", team.train("RK")
    claim = claim_identity(team.project, kind="mlflow", value="rk", by=team.rita)
    if is_vouched:
        team.vouch(version, team.mei)
    ann = team.browser(team.ann)
    assert page in ann.get("/").text
    assert page not in team.browser(team.rita).get("/").text
    assert "Match requested by Rita" in ann.get(page).text
    ann.post(f"{page}claims/{claim.pk}/confirm/")
    assert not IdentityClaim.objects.exists()
    assert page not in ann.get("/").text


def test_request_shows_the_pending_claim_to_its_trainers_name(team):
    team.train("rk")
    request = team.request_automatically()
    claim_identity(team.project, kind="mlflow", value="rk", by=team.rita)
    assert "rk, whose username is not verified yet" in team.read(team.refresh(request), team.ann)


def test_voucher_of_a_later_version_does_not_hide_an_unmatched_name(team):
    team.train("rk")
    team.vouch(team.train("rk"), team.mei)
    assert [row.value for row in find_unmatched_authors(team.project)] == ["rk"]


def test_both_names_count_if_the_tag_was_overwritten(team):
    team.link(team.rita, "rk")
    team.train("rk", tags={"mlflow.user": "mei"})
    request = team.request_automatically()
    assert counts_as_author(team.rita, request)
    assert counts_as_author(team.mei, request)
    assert "client-reported; the run was started as rk" in team.read(request, team.ann)


def test_job_with_known_authors_saves_an_approval(team):
    version = team.train("airflow")
    team.vouch_as_job(version, "mei", starters=[author("ben")], earlier_authors=[author("gone")])
    request = team.request_automatically()
    assert counts_as_author(team.mei, request)
    assert counts_as_author(team.ben, request)
    assert not needs_two(team, request)
    assert find_reviewed_commit(version.model.artifact) == ""
    team.ship(request)
    assert find_reviewed_commit(version.model.artifact) == COMMIT


@pytest.mark.parametrize(
    ("authors", "fields"),
    [
        ((), {}),
        (("stranger",), {}),
        (("noreply@anthropic.com",), {}),
        (("noreply@github.com",), {}),
        (("mei",), {"commit": ""}),
        (("mei",), {"truncated": True}),
        (("mei",), {"starters": [{"login": "stranger"}]}),
    ],
)
def test_job_with_unknown_authors_needs_two_people(team, authors, fields):
    team.vouch_as_job(team.train("mei"), *authors, **fields)
    assert needs_two(team, team.request_automatically())


def test_registry_name_does_not_hide_an_unknown_starter(team):
    version = team.train("stranger@example.com")
    team.vouch_as_job(version, "mei", starters=[author("stranger")])
    assert needs_two(team, team.request_automatically())


def test_identity_token_overrides_what_the_job_reports(team):
    team.ci.job_starter, team.ci.job_source = author("rita"), ("acme/churn", "d" * 40)
    voucher = team.vouch_as_job(team.train(), "mei")
    assert "it ran for dddddddd" in voucher.problem
    assert counts_as_author(team.rita, team.request_automatically())


def test_unconfirmed_credential_counts_as_its_issuer(anna):
    team = TrainingTeam(anna, roles=[("rita", "project-admin")])
    _, token = issue_token(
        team.ci, name="job", scopes=["read", "artifacts"], by=User.objects.get(pk=team.rita.pk),
        expires_at=timezone.now() + timedelta(days=1),
    )  # fmt: skip
    body = {"source": {"commit": COMMIT, "authors": [author("mei")]}}
    response = TokenClient(token).post(f"/api/v1/model-versions/{team.train().pk}/vouchers/", body)
    assert response.json()["vouched_by"] == "rita"
    assert counts_as_author(team.rita, team.request_automatically())


def test_unconfirmed_credential_excludes_authors_but_only_adds_a_statement_to_a_record(anna):
    team = TrainingTeam(anna, roles=[("ben", "project-admin")])
    _, token = issue_token(
        team.ci, name="job", scopes=["read", "artifacts"], by=User.objects.get(pk=team.ben.pk),
        expires_at=timezone.now() + timedelta(days=1),
    )  # fmt: skip
    version = team.train()
    path, client = f"/api/v1/model-versions/{version.pk}/vouchers/", TokenClient(token)
    client.post(path, {"source": {"authors": [author("ann"), author("stranger")]}})
    request = team.request_automatically()
    assert counts_as_author(team.ann, request)
    assert team.ship(request).approvals.count() == 1
    assert client.post(path, {"source": {"authors": [author("rita")]}}).status_code == 201
    update_records([request.number])
    statement = {"statements": [[team.rita.pk, team.ben.pk]]}
    assert RecordCorrection.objects.get().result == ChangeRecord.objects.get().result | statement


def test_pipeline_that_only_requests_a_version_does_not_vouch_for_it(team):
    request = team.request(team.build("ben"), team.train("mei").artifact_version)
    assert any(rule["needs_two_people"] for rule in request.rules)


def test_person_who_requests_or_declares_the_authors_needs_no_voucher(team):
    request = team.request(team.train("mei").artifact_version, by=team.mei)
    assert not needs_two(team, request)
    declared = add_authors(team.train("").artifact_version, authors=[author("mei")], by=team.ben)
    assert not any(rule.get("needs_two_people") for rule in team.request(declared).rules)


def test_deployed_model_needs_no_voucher_beside_an_image_or_in_a_rollback(team):
    champion = team.train("mei").artifact_version
    first = team.ship(team.request_automatically())
    assert team.ship(team.request(team.build("ben"), champion)).approvals.count() == 1
    team.train("mei")
    team.ship(team.request_automatically())
    assert team.approve(team.roll_back(first, by=team.ci), team.rita) == "queued"


def test_approval_from_before_the_rule_stays_sufficient_but_shows_no_independence(team):
    environments = Environment.objects.filter(pk=team.production.pk)
    environments.update(protected=False)
    team.train("mei")
    request = team.request_automatically()
    assert not needs_two(team, request)
    environments.update(protected=True)
    assert team.refresh(request).state == "queued"
    assert team.get_independence(request) == "unknown"


def test_strict_policy_blocks_an_unlinked_name_until_someone_vouches(anna):
    team = TrainingTeam(anna, separation_of_duties={"unknown_authors": "block"})
    version, request = team.train(), team.request_automatically()
    assert request.state == "blocked"
    assert "can vouch for it" in team.read(request, team.mei)
    team.vouch(version, team.mei)
    assert not needs_two(team, request)


@pytest.mark.parametrize("is_vouched_for", [True, False])
def test_llm_preset_follows_the_rule_for_prompts(anna, is_vouched_for):
    team = TrainingTeam(anna, preset="llm-application", gates=[])
    anna.prompt("churn-prompt", "Answer briefly.")
    team.registry.sync()
    version = team.registry.version("churn-prompt")
    if is_vouched_for:
        team.vouch(version, team.mei)
    state = team.approve(team.request(version.artifact_version), team.ben)
    assert state == ("queued" if is_vouched_for else "awaiting_approval")


@pytest.mark.parametrize("is_vouched_for", [True, False])
def test_vouched_prompt_needs_no_voucher_for_the_versions_that_it_replaces(anna, is_vouched_for):
    team = TrainingTeam(anna, preset="llm-application", gates=[], roles=[("ann", "data-scientist")])
    for text in ("Answer.", "Answer briefly.", "Answer kindly.", "Answer in French."):
        anna.prompt("churn-prompt", text, is_new=text == "Answer.")
    team.registry.sync()
    deployed, edited, _, newest = (team.registry.version("churn-prompt", n) for n in range(1, 5))
    team.vouch(deployed, team.mei)
    team.ship(team.request(deployed.artifact_version))
    team.vouch(edited, User.objects.get(pk=team.ann.pk))
    if is_vouched_for:
        team.vouch(newest, team.mei)
    request = team.request(newest.artifact_version)
    assert is_excluded(team.ann, request)
    assert team.approve(request, team.ben) == ("queued" if is_vouched_for else "awaiting_approval")
    assert team.get_independence(request) == "yes"


@pytest.mark.parametrize("former", list_former_documents("llm-application"))
def test_unedited_llm_policy_is_offered_the_update(former):
    assert get_preset_update(former) == get_policy_presets()["llm-application"]["document"]


def test_api_is_idempotent_and_names_bad_input(team):
    version, client = team.train(), TokenClient(factories.token(team.ci))
    path = f"/api/v1/model-versions/{version.pk}/vouchers/"
    body = {"source": {"commit": COMMIT, "authors": [author("mei")]}}
    assert [client.post(path, body).status_code for _ in range(2)] == [201, 200]
    assert [row["digest"] for row in client.get(path).json()["vouchers"]] == [version.digest]
    for field, invalid in (
        ("digest", {"digest": "abc"}),
        ("source.starters[0]", {"source": {"starters": [{"email": "mei"}]}}),
        ("source.build_url", {"source": {"build_url": "javascript:alert(1)"}}),
    ):
        assert list(client.post(path, invalid).json()["errors"]) == [field]


def test_vouching_needs_permission_and_an_existing_version(team):
    version = team.train()
    with pytest.raises(NotPermitted):
        team.vouch(version, team.rita)
    assert (
        "Vouch for version"
        not in team.browser(team.rita).get(f"/model-versions/{version.pk}/").text
    )
    ModelVersion.objects.update(gone_at=timezone.now())
    with pytest.raises(InvalidState, match="deleted in the registry"):
        team.vouch(version, team.mei)


def test_erasure_removes_names_from_vouchers_and_job_tokens(team):
    team.vouch_as_job(team.train(), "mei")
    factories.token(team.ci)
    team.ci.api_tokens.update(job_starter=author("mei"))
    with transaction.atomic():
        record_pruned()
        erasure.erase(team.mei)
        catalog_erasure.erase(User.objects.get(pk=team.mei.pk))
    erased = {"login": team.mei.pseudonym}
    assert Voucher.objects.get().authors == [erased]
    assert team.ci.api_tokens.first().job_starter == erased
