"""Comparisons that are limited to an artifact's source paths."""

import pytest

from catalog.actions.update_project import update_project
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.sync import sync_repository
from tests.integrations.git_providers.conftest import BASE, HEAD, LOST
from tests.integrations.git_providers.test_git_providers import get_commits

pytestmark = [pytest.mark.core, pytest.mark.usefixtures("secrets")]

# docs.github.com, "List commits"; docs.gitlab.com, "List repository commits"; Gitea's repoGetAllCommits.
HISTORY = {
    "github": "/commits?sha={head}&path=api&per_page=100&page={page}",
    "gitlab": "/repository/commits?ref_name={head}&path=api&per_page=100&page={page}",
    "gitea": "/commits?sha={head}&path=api&limit=50&page={page}&files=false&verification=false&stat=false",
}


def test_commits_under_the_paths_are_listed_even_if_the_pipeline_omits_them(world, provider):
    update_project(world.project, source_paths={"*": ["api"]}, by=world.oskar)
    world.project.refresh_from_db()
    world.deployed(world.request(world.release(world.version(commit=BASE, repository=""))))
    reported = [{"id": HEAD, "title": "Merge"}]
    version = world.version(commit=HEAD, commits=reported, repository="", paths=["api"])
    change = world.request(world.release(version))
    older, elsewhere = "d" * 40, "e" * 40
    provider.set_comparison([(HEAD, "Merge"), (LOST, "New"), (elsewhere, "Web"), (older, "Old")])
    for page, commit in enumerate((LOST, older, BASE), start=1):
        path = HISTORY[provider.kind].format(head=HEAD, page=page)
        provider.respond(path, [{"id" if provider.kind == "gitlab" else "sha": commit}])
    repository = add_repository(
        world.project, address=provider.address, forge=provider.kind, by=world.oskar
    )
    sync_repository(repository.pk)
    assert [commit.title for commit in get_commits(change).new] == ["Merge", "New", "Old"]
    calls = len(provider.fake_api.calls)
    sync_repository(repository.pk)
    assert len(provider.fake_api.calls) == calls
