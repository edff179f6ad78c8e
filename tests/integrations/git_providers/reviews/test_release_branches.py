"""A review counts only for commits that reached a release branch."""

import pytest
from django.utils import timezone

from catalog.actions.decide_config_change import approve_config_change
from catalog.errors import InvalidInput
from catalog.models import ConfigChange
from integrations.git_providers.actions.set_release_branches import set_release_branches
from integrations.git_providers.models import RETRY_INTERVAL, MergeRecord, Repository, ReviewLookup
from integrations.git_providers.sync import sync_repository
from tests.integrations.git_providers.conftest import BASE
from tests.integrations.git_providers.reviews.scenario import get_codes
from tests.integrations.git_providers.reviews.test_pull_requests import both


@pytest.fixture
def tagged(team, git):
    """A request for a reviewed merge into playground."""
    git.log_push("ann", None, BASE)
    git.target = "playground"
    return team.check(git.merge())


@both
def test_review_counts_once_the_commit_reaches_a_release_branch(team, git, tagged):
    git.respond("", {"default_branch": "playground"})
    assert (team.sync(tagged).state, get_codes(tagged)) == (
        "awaiting_approval",
        ["not_on_release_branch"],
    )
    git.push_as("ann", "later")
    ReviewLookup.objects.update(read_at=timezone.now() - RETRY_INTERVAL)
    assert team.sync(tagged).state == "queued"


def test_pending_change_is_shown_until_it_is_decided(team, tagged):
    page = "/projects/orders/repositories/"
    team.browser(team.admin).post(
        f"{page}{team.repository.pk}/branches/", {"release_branches": "main, playground"}
    )
    change = ConfigChange.objects.get(action="set_release_branches")

    def find_links() -> list[bool]:
        texts = [team.browser(team.ann).get(path).text for path in (page, "/")]
        texts.append(team.read(tagged, team.ben))
        return [f'href="{change.get_absolute_url()}"' in text for text in texts]

    assert find_links() == [True, True, True]
    approve_config_change(change, by=team.ann)
    assert find_links() == [False, False, False]


def test_widening_takes_two_people_and_applies_to_stored_merges(team, tagged):
    response = team.browser(team.admin).patch(
        f"/api/v1/repositories/{team.repository.pk}/",
        {"release_branches": ["main", "play*"]},
        "application/json",
    )
    assert (response.status_code, team.refresh(tagged).state) == (202, "awaiting_approval")
    approve_config_change(
        ConfigChange.objects.get(pk=response.json()["config_change"]), by=team.ann
    )
    assert team.refresh(tagged).state == "queued"
    url = f"/projects/orders/repositories/{team.repository.pk}/branches/"
    for user, status, state in ((team.ben, 403, "queued"), (team.admin, 302, "awaiting_approval")):
        assert (
            team.browser(user).post(url, {"release_branches": "main, play"}).status_code == status
        )
        assert team.refresh(tagged).state == state


@pytest.mark.parametrize(
    "is_on_main", [pytest.param(False, marks=pytest.mark.reasons("release_branches_not_set")), True]
)
def test_older_connection_accepts_other_branches_with_a_risk(team, git, tagged, is_on_main):
    Repository.objects.update(release_branches=None, default_branch="")
    MergeRecord.objects.update(details={})
    ReviewLookup.objects.update(read_at=timezone.now() - RETRY_INTERVAL)
    git.log_push("ann", BASE, git.head if is_on_main else BASE)
    assert team.refresh(tagged).state == team.sync(tagged).state == "queued"
    assert ("release_branches_not_set" in str(tagged.risks)) != is_on_main
    set_release_branches(team.repository.pk, release_branches=["main"], by=team.admin)
    assert (team.refresh(tagged).state == "queued") == is_on_main


def test_invalid_branches(team, git):
    for names in ([], [""], ["a b"], ["../x"], ["refs/heads/main"], ["a\0"], ["[a]"], ["a"] * 21):
        with pytest.raises(InvalidInput):
            set_release_branches(team.repository.pk, release_branches=names, by=team.admin)


def test_list_includes_the_branch_from_the_wizard(team, git):
    sync_repository(team.repository.pk)
    team.browser(team.admin).post(
        "/projects/orders/set-up/pipeline/", {"system": "shell", "branch": "stable"}
    )
    assert Repository.objects.get().branches == ["main"]
    approve_config_change(ConfigChange.objects.get(action="set_release_branches"), by=team.ann)
    assert Repository.objects.get().branches == ["main", "stable"]
    team.connect(f"{git.address}-2", git.kind)
    assert "the default branch, stable" in str(team.repository.confirmation.diff)
