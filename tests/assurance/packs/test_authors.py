"""Released verifiers accept the changes whose authors come from their difference or the Git provider."""

from catalog.actions.add_authors import add_authors
from tests.assurance.change_report.report import read_rows
from tests.assurance.packs.pack_builder import assert_released_verifier_accepts
from tests.assurance.packs.test_untampered_packs import assert_verified
from tests.integrations.git_providers.conftest import BASE, fake_api
from tests.integrations.git_providers.reviews.fakes import FakeHistory
from tests.integrations.git_providers.reviews.scenario import DeliveryTeam
from tests.integrations.git_providers.reviews.test_authors import squash_with_commit_by_ben
from tests.releases.approvals.authors.test_difference import ModelTeam, Monorepo, commit
from tests.releases.team import author

__all__ = ["fake_api"]


def assert_accepted(pack_builder, tmp_path, count):
    assert [(row.independent, row.exceptions) for row in read_rows()] == [("yes", [])] * count
    assert_verified(pack_builder, tmp_path)
    assert_released_verifier_accepts(tmp_path / "pack", "--log-key", pack_builder.vkey)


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
