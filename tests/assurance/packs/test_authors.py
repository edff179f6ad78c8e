"""Released verifiers accept the changes whose authors come from a difference, a provider or a voucher."""

from django.utils import timezone

from catalog.actions.add_authors import add_authors
from catalog.actions.decide_config_change import approve_config_change
from models_registry.actions.vouch import vouch_for_version
from tests import factories
from tests.assurance.change_report.report import read_rows
from tests.assurance.model_records.conftest import bank, cached_bank
from tests.assurance.model_records.test_recorded_reviews import review_and_validate
from tests.assurance.packs.pack_builder import assert_released_verifier_accepts
from tests.assurance.packs.test_untampered_packs import assert_verified
from tests.catalog.protection.test_delegate_consent import propose
from tests.integrations.git_providers.conftest import BASE, fake_api
from tests.integrations.git_providers.reviews.fakes import FakeHistory
from tests.integrations.git_providers.reviews.scenario import DeliveryTeam
from tests.integrations.git_providers.reviews.test_authors import squash_with_commit_by_ben
from tests.models_registry.conftest import anna, fake_mlflow
from tests.models_registry.vouchers.scenario import TrainingTeam
from tests.releases.approvals.authors.test_difference import ModelTeam, Monorepo, commit
from tests.releases.team import Team, author

__all__ = ["anna", "bank", "cached_bank", "fake_api", "fake_mlflow"]


def assert_accepted(pack_builder, tmp_path, count):
    assert [(row.independent, row.exceptions) for row in read_rows()] == [("yes", [])] * count
    assert_verified(pack_builder, tmp_path)
    assert_released_verifier_accepts(tmp_path / "pack", "--log-key", pack_builder.vkey)


def read_summaries(tmp_path):
    paths = (tmp_path / "pack").rglob("samples/*/summary.txt")
    return [path.read_text() for path in sorted(paths, key=lambda path: int(path.parent.name[3:]))]


def test_squash_rebuild_unlinked_pusher_and_statement(pack_builder, tmp_path, fake_api):
    team, git = DeliveryTeam(2, "small-team"), FakeHistory("github", fake_api)
    first = team.register(BASE)
    team.ship(team.request(first))
    team.connect(git.address, git.kind)
    squashed = squash_with_commit_by_ben(git)
    team.ship(team.check(squashed))
    team.ship(team.check(squashed, label="rebuilt", authors_since=BASE))
    team.ship(team.sync(team.request(team.register(git.push_as("stranger", "a")), by=team.ann)))
    add_authors(first, authors=[author("ben")], by=team.ann)

    assert_accepted(pack_builder, tmp_path, 4)


def test_commits_outside_the_source_paths(pack_builder, tmp_path):
    team = Monorepo()
    request = team.request(team.push(commit("ben", "Dockerfile")))
    team.approve(request, team.ben)
    team.ship(request)

    assert_accepted(pack_builder, tmp_path, 2)


def test_deploy_script_that_comes_with_a_model(pack_builder, tmp_path):
    team = ModelTeam("manual")
    team.retrain(commit("rita", "deploy.sh"))
    model = team.retrain(commit("mei", "train.py"))
    request = team.request(model, team.image, commit=model.commit)
    assert team.approve(request, team.rita) == "awaiting_approval"
    team.ship(request)

    assert_accepted(pack_builder, tmp_path, 2)


def test_models_with_and_without_a_voucher(pack_builder, tmp_path, anna):
    team = TrainingTeam(anna)
    team.train("root")
    team.ship(team.request_automatically())
    team.vouch(team.train("root"), team.mei)
    team.ship(team.request_automatically())
    team.vouch_as_job(team.train("airflow"), "mei", starters=[author("ben")])
    team.ship(team.request_automatically())

    assert_accepted(pack_builder, tmp_path, 3)
    unvouched, by_person, by_job = read_summaries(tmp_path)
    assert "Voucher        churn 1: none" in unvouched
    assert f"Voucher        churn 2: Mei, {timezone.now():%Y-%m-%d}" in by_person
    assert "churn 2: the trainer's name is client-reported" in by_person
    assert "Validation     churn 2: not validated" in by_person
    assert "UTC, commit cccccccccccc" in by_job


def test_sample_shows_recorded_reviews_and_a_later_voucher(pack_builder, tmp_path, bank):
    review_and_validate(bank)
    bank.deploy(1)
    viktor = factories.member("viktor", bank.project, "data-scientist")
    vouch_for_version(bank.version(1).model_version, by=viktor)

    assert_verified(pack_builder, tmp_path)

    assert_released_verifier_accepts(tmp_path / "pack", "--log-key", pack_builder.vkey)
    [summary] = read_summaries(tmp_path)
    assert "UTC, after the deployment started" in summary
    for state in ("validated", "reviewed"):
        assert f"1: {state} ({viktor.display_name}). Corrected on" in summary


def test_delegate_to_whom_the_absent_person_consented(pack_builder, tmp_path):
    team = Team(2, roles=[("dora", "viewer")])
    change = propose(team.ann, "release-manager", team.dora, by=team.admin)
    approve_config_change(change, by=team.ann)
    request = team.request(team.build("ben"))
    assert team.approve(request, team.dora) == "queued"
    team.ship(request)

    assert_accepted(pack_builder, tmp_path, 1)
