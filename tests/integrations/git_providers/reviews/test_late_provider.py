"""A change that was deployed while the Git provider was silent, after the provider has answered."""

from datetime import timedelta

import pytest
from django.utils import timezone

from integrations.git_providers.sync import sync_repository
from releases.models import ChangeRequest, EnvironmentState
from tests.integrations.git_providers.reviews.test_authors import get_last_row
from tests.releases.team import author

pytestmark = pytest.mark.django_db


def deploy_unread(team, version):
    request = team.request(version)
    earlier = timezone.now() - timedelta(minutes=2)
    ChangeRequest.objects.filter(pk=request.pk).update(requested_at=earlier)
    team.project.repositories.update(created_at=earlier)
    EnvironmentState.objects.update(started_at=earlier, finished_at=earlier)
    team.ship(team.refresh(request))


def read_authors():
    row = get_last_row()
    return {person.name for person in row.authors}, "An author is unknown" in " ".join(row.notes)


@pytest.mark.parametrize(("pusher", "name"), [("ben", "Ben"), ("stranger", "stranger")])
def test_answer_replaces_the_unnamed_author(team, git, pusher, name):
    deploy_unread(team, team.register(git.push_as(pusher, "src/a")))
    assert read_authors() == ({"Ann", "Unnamed author"}, True)

    sync_repository(team.repository.pk)

    names, is_unknown = read_authors()
    assert "Unnamed author" not in names
    assert any(name in other for other in names)
    assert is_unknown == (pusher == "stranger")


def test_unnamed_author_stays_if_ci_named_no_person_for_a_commit(team, git):
    first, head = git.push_as("ann", "src/a"), git.push_as("ann", "src/b")
    commits = [
        {"id": head, "title": "Change", "authors": [author("ann")]},
        {"id": first, "title": "Change", "authors": [author("noreply@anthropic.com")]},
    ]
    deploy_unread(team, team.register(head, commits=commits))

    sync_repository(team.repository.pk)

    assert read_authors() == ({"Ann", "Unnamed author"}, True)
