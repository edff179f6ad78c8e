"""What is discovered about a vouched version after its deployment, and what one person cannot change."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.add_identity import add_identity
from catalog.actions.issue_token import issue_token
from catalog.models import IdentityClaim, User, get_system_user
from models_registry.workers import registry_sync
from releases.models import RecordCorrection
from tests.assurance.change_facts.comparison import store
from tests.assurance.change_report.report import read_rows
from tests.models_registry.vouchers.scenario import TrainingTeam
from tests.releases.team import author
from tests.support.api_clients import TokenClient

pytestmark = pytest.mark.django_db


@pytest.fixture
def team(anna):
    return TrainingTeam(anna)


def deploy(team):
    """Rita approves alone."""
    request = team.request_automatically()
    assert team.approve(request, team.rita) == "queued"
    return team.ship(request)


def read_result():
    [row] = read_rows()
    authors = {person.username for person in row.authors}
    return row.independent, authors, [exception.code for exception in row.exceptions]


def vouch_with_unconfirmed_token(team, version, issuer, *authors):
    _, token = issue_token(
        team.ci, name=f"job-{issuer.username}", scopes=["read", "artifacts"],
        by=User.objects.get(pk=issuer.pk), expires_at=timezone.now() + timedelta(days=1),
    )  # fmt: skip
    body = {"source": {"authors": [author(name) for name in authors]}}
    response = TokenClient(token).post(f"/api/v1/model-versions/{version.pk}/vouchers/", body)
    assert response.json()["vouched_by"] == issuer.username


@pytest.mark.parametrize(("kind", "name"), [("mlflow", "RK"), ("email", "rk@home.example")])
def test_linking_a_registry_name_corrects_the_record(team, kind, name):
    team.vouch(team.train(name), team.mei)
    deploy(team)
    assert read_result() == ("yes", {"mei"}, [])
    assert "unknown" not in " ".join(read_rows()[0].notes)

    add_identity(team.rita, kind=kind, value=name, by=get_system_user())

    assert read_result() == ("no", {"mei", "rita"}, ["self_approved"])
    [correction] = read_rows()[0].corrections
    assert "linked to an account. Independent changed from yes to no" in correction


def test_claim_or_link_to_a_service_account_corrects_nothing(team):
    team.vouch(team.train("airflow"), team.mei)
    deploy(team)
    IdentityClaim.objects.create(user=team.rita, kind="mlflow", value="airflow")
    assert read_result() == ("yes", {"mei"}, [])
    team.link(team.ci, "airflow")
    assert read_result() == ("yes", {"mei"}, [])
    assert not read_rows()[0].corrections


def test_linking_an_address_that_an_unconfirmed_job_reported_corrects_nothing(anna):
    team = TrainingTeam(anna, roles=[("ben", "project-admin")])
    vouch_with_unconfirmed_token(team, team.train(), team.ben, "rk@home.example")
    deploy(team)
    add_identity(team.rita, kind="email", value="rk@home.example", by=get_system_user())
    assert read_result() == ("yes", {"ben"}, [])


def test_voucher_after_the_deployment_is_an_admission(anna):
    team = TrainingTeam(anna, roles=[("rita", "data-scientist")])
    version = team.train()
    team.vouch(version, team.mei)
    deploy(team)
    store()
    assert not RecordCorrection.objects.exists()

    team.vouch(version, User.objects.get(pk=team.rita.pk))
    store()

    assert RecordCorrection.objects.get().cause == "authors_added"
    assert read_result() == ("no", {"mei", "rita"}, ["self_approved"])
    assert RecordCorrection.objects.count() == 1
    page = f"/artifact-versions/{version.artifact_version_id}/"
    assert team.browser(team.mei).get(page).status_code == 200
    response = team.browser(team.mei).post(f"{page}authors/confirm/", {"position": "admitted"})
    assert response.status_code < 500


def test_voucher_for_a_copy_that_is_being_imported_is_an_admission(anna):
    team = TrainingTeam(anna, roles=[("rita", "data-scientist")])
    first = team.train()
    team.vouch(first, team.mei)
    deploy(team)
    team.writer.version("churn", source=first.source, run_id=first.run_id)
    registry_sync.sync(team.registry.registry.pk)
    copy = team.registry.version("churn", 2)
    assert copy.artifact_version is None

    team.vouch(copy, User.objects.get(pk=team.rita.pk))
    team.registry.sync()

    assert read_result() == ("no", {"mei", "rita"}, ["self_approved"])


def test_credential_that_the_approver_issued_admits_nothing_until_they_vouch(anna):
    team = TrainingTeam(anna, roles=[("rita", "project-admin"), ("rita", "data-scientist")])
    version = team.train()
    team.vouch(version, team.mei)
    deploy(team)
    vouch_with_unconfirmed_token(team, version, team.rita)
    assert read_result() == ("yes", {"mei"}, [])

    team.vouch(version, User.objects.get(pk=team.rita.pk))

    assert read_result() == ("no", {"mei", "rita"}, ["self_approved"])


def test_author_in_an_unconfirmed_jobs_voucher_counts_after_two_people_confirm(anna):
    team = TrainingTeam(anna, roles=[("ben", "project-admin"), ("ann", "project-admin")])
    version = team.train()
    team.vouch(version, team.mei)
    deploy(team)
    for issuer in (team.ben, team.ann):
        vouch_with_unconfirmed_token(team, version, issuer, "rita")
    assert read_result() == ("yes", {"mei"}, [])
    assert "Ben named Rita as an author" in " ".join(read_rows()[0].notes)

    path = f"/artifact-versions/{version.artifact_version_id}/authors/confirm/"
    team.browser(team.mei).post(path, {"position": "1"})
    assert read_result() == ("yes", {"mei"}, [])
    team.browser(team.ann).post(path, {"position": "2"})
    assert read_result() == ("no", {"mei", "rita"}, ["self_approved"])


def test_trainer_can_claim_the_name_on_a_vouched_version(team):
    team.vouch(team.train("riri"), team.mei)
    deploy(team)
    page, rita = "/projects/orders/unmatched-authors/", team.browser(team.rita)
    assert 'value="riri"' in rita.get(page).text

    rita.post(f"{page}claims/", {"kind": "mlflow", "value": "riri"})
    assert read_result() == ("yes", {"mei"}, [])
    team.browser(team.ann).post(f"{page}claims/{IdentityClaim.objects.get().pk}/confirm/")

    assert read_result() == ("no", {"mei", "rita"}, ["self_approved"])
