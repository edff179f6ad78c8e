"""What is known about the people behind a model, besides its voucher."""

import pytest

from catalog.actions.add_identity import add_identity
from catalog.models import get_system_user
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.sync import sync_repository
from tests.assurance.change_report.report import read_rows
from tests.integrations.git_providers.conftest import fake_api
from tests.integrations.git_providers.reviews.fakes import FakeHistory
from tests.models_registry.vouchers.scenario import TrainingTeam
from tests.releases.approvals.authors.test_difference import get_authors, needs_two_people

__all__ = ["fake_api"]

pytestmark = pytest.mark.django_db


def test_user_who_pushed_the_training_code_is_an_author(anna, fake_api):
    team, git = TrainingTeam(anna), FakeHistory("github", fake_api)
    for user in (team.mei, team.rita):
        add_identity(user, kind="scm_login", value=user.username, by=get_system_user())
    repository = add_repository(team.project, address=git.address, forge="github", by=team.admin)

    def retrain(*pushers):
        for login in pushers:
            git.push_as(login, "train.py", email="mei@example.com")
        team.vouch_as_job(team.train(), "mei", commit=git.head, repository=git.address)
        request = team.request_automatically()
        sync_repository(repository.pk)
        assert not needs_two_people(team.refresh(request))
        return get_authors(team, team.ship(request))

    assert retrain("mei") == {"mei"}
    assert retrain("rita", "mei") == {"mei", "rita"}
    assert retrain() == {"mei"}


@pytest.mark.parametrize("name", ["mei", "mei@example.com"])
def test_record_says_when_independence_rests_on_a_name_in_the_registry(anna, name):
    team = TrainingTeam(anna)

    team.ship(team.request(team.train(name).artifact_version, by=team.ann))

    [row] = read_rows()
    assert (row.independent, len(row.approvers)) == ("yes", 1)
    assert "rests on the trainer's name" in " ".join(row.notes)
    assert "commit addresses" not in " ".join(row.notes)
