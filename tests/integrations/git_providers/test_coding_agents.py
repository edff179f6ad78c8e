"""A commit by a coding agent alone has an unknown author until the person behind it is named."""

import pytest

from catalog.actions.add_authors import add_authors
from catalog.actions.add_identity import add_identity
from catalog.artifacts.coding_agents import is_coding_agent
from catalog.models import get_system_user
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.sync import sync_repository
from releases.actions.reevaluate import reevaluate
from releases.errors import SelfApproval
from tests import factories
from tests.integrations.git_providers.conftest import AT, BASE, HEAD
from tests.releases.duties_scenario import Production
from tests.releases.scenario import ENGINEERING
from tests.support.cached_fixtures import cached_fixture

JULES = {"email": "161369871+google-labs-jules[bot]@users.noreply.github.com"}
RENOVATE = {"email": "29139614+renovate[bot]@users.noreply.github.com"}
MERGER = {"name": "GitHub", "email": "noreply@github.com"}
PRIYA = {"email": "priya@example.com"}
ONLY_BOTS = (
    "No person is among the authors of this change. "
    "It names only bots, whose addresses anyone can use."
)


@cached_fixture
def site(cached_scenario):
    site = Production(
        cached_scenario,
        approvals=[ENGINEERING],
        standard=None,
        separation_of_duties={"unknown_authors": "block"},
    )
    for bot in (JULES, RENOVATE, MERGER):
        add_identity(site.ci, kind="email", value=bot["email"], by=factories.admin())
    add_identity(site.tom, kind="scm_login", value="tom-b", by=factories.admin())
    return site


def commit(sha, *authors):
    return {"id": sha, "title": "Round up", "authors": list(authors)}


@pytest.mark.parametrize(
    ("author", "expected"),
    [
        ({"email": "198982749+Copilot@users.noreply.github.com"}, True),
        ({"email": "41898282+claude[bot]@users.noreply.github.com"}, True),
        ({"name": "Copilot <copilot@github.com>"}, True),
        ({"email": "62310815+github-advanced-security[bot]@users.noreply.github.com"}, True),
        ({"email": "223894421+github-code-quality[bot]@users.noreply.github.com"}, True),
        ({"name": "Claude <NoReply@Anthropic.com>"}, True),
        ({"login": "devin-ai-integration[bot]"}, True),
        ({"email": "agent@acme.example"}, True),
        ({"email": "41898282+github-actions[bot]@users.noreply.github.com"}, False),
        ({"name": "Claude", "email": "claude.noreply@anthropic.com.example"}, False),
        (RENOVATE, False),
    ],
    ids=str,
)
def test_agents_are_matched_by_whole_address(settings, author, expected):
    settings.CODING_AGENTS = ["Agent@acme.example"]
    assert is_coding_agent(author) is expected


@pytest.mark.parametrize(
    ("source", "state"),
    [
        ({"authors": [JULES, MERGER]}, "blocked"),
        ({"authors": [JULES, PRIYA]}, "awaiting_approval"),
        ({"authors": [PRIYA], "commits": [commit(HEAD, JULES), commit(BASE, PRIYA)]}, "blocked"),
        ({"authors": [], "commits": [commit(HEAD, JULES, PRIYA)]}, "awaiting_approval"),
        ({"authors": [{"email": "noreply@anthropic.com"}, PRIYA]}, "awaiting_approval"),
    ],
    ids=["alone", "list with person", "one commit alone", "co-author", "unlinked"],
)
def test_commit_needs_a_person(site, source, state):
    assert site.submit(site.version(**source)).state == state


def test_agent_commit_in_skipped_version_blocks(site):
    site.version(authors=[JULES])
    site.version(authors=[JULES, PRIYA])
    blocking = " ".join(site.submit().blocking)
    assert ("1.0.1 has the commit" in blocking, "1.0.2 has" in blocking) == (True, False)


def test_renovate_needs_no_person_and_approver_sees_a_notice(site):
    request = site.submit(site.version(authors=[RENOVATE]))
    assert (request.state, ONLY_BOTS in request.notices) == ("awaiting_approval", True)


def test_naming_listed_author_resolves_commit(site):
    version = site.version(authors=[PRIYA], commits=[commit(HEAD, JULES)])
    request = site.submit(version)
    add_authors(version, authors=[PRIYA], by=site.ci)
    assert site.approve(site.refresh(request), by=site.tom).state == "queued"


@pytest.mark.usefixtures("secrets")
@pytest.mark.parametrize(
    ("login", "text", "state"),
    [
        ("tom-b", "", "awaiting_approval"),
        (
            "google-labs-jules[bot]",
            "*PR created by Jules for task 7 started by @tom-b*",
            "awaiting_approval",
        ),
        (
            "devin-ai-integration[bot]",
            "Requested by: Tom (tom@example.com) @tom-b.",
            "awaiting_approval",
        ),
        ("google-labs-jules[bot]", "Rounds up.", "blocked"),
    ],
)
def test_person_behind_pull_request_is_an_author(site, provider, login, text, state):
    request = site.submit(site.version(authors=[JULES], commit=HEAD, repository=""))
    if provider.kind == "gitlab":
        body = {"state": "merged", "description": text, "author": {"username": login}}
        provider.respond(f"/repository/commits/{HEAD}/merge_requests", [body])
    else:
        body = {"merged": True, "merged_at": AT, "body": text, "user": {"login": login}}
        path = f"/commits/{HEAD}/pulls" if provider.kind == "github" else "/pulls"
        provider.respond(path, [body | {"head": {"sha": HEAD}}])
    repository = add_repository(
        site.project, address=provider.address, forge=provider.kind, by=site.oskar
    )
    reevaluate(request.number, by=get_system_user())
    sync_repository(repository.pk)
    request = site.refresh(request)
    assert request.state == state
    if state != "blocked":
        with pytest.raises(SelfApproval):
            site.approve(request, by=site.tom)
