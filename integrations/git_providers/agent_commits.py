"""Find the people behind commits that only a coding agent authored, in their pull requests."""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final

from django.core.cache import cache

from catalog.actions.add_authors import add_pull_request_authors
from catalog.artifacts.coding_agents import is_coding_agent
from integrations.git_providers.base import GitProvider, MergedPullRequest
from integrations.git_providers.client import AccessDenied, RepositoryClient, ResourceNotFound
from integrations.git_providers.commit_ranges import COMMIT_ID, find_repository
from integrations.git_providers.models import Repository
from releases.contents.agent_commits import AgentCommit
from releases.contents.authorship import match_authors
from releases.contents.change_history import find_change_history
from releases.history.promotions import load_version_changes
from releases.models import ChangeRequest
from releases.rules.gates.gate_finding import KNOWN_AUTHORS_GATE

RETRY_SECONDS: Final = 15 * 60
"""How long to wait before searching again for a commit whose pull request named no person."""
_ANY_TIME: Final = "1970-01-01T00:00:00Z"
# Devin writes "Requested by: @login", and Jules "started by @login".
_REQUESTER: Final = re.compile(
    r"\b(?:requested|started) by\b.{0,100}?(?<![\w.])@([\w-]{1,100}(?:\.[\w-]{1,100}){0,5})",
    re.IGNORECASE,
)


def attribute_agent_commits(
    repository: Repository, provider: GitProvider, client: RepositoryClient
) -> None:
    """Add the author and requesters of each such commit's pull request to the version's authors."""
    recent: list[MergedPullRequest] | None = None
    for commit in _find_agent_commits(repository):
        key = f"agent-commit:{repository.pk}:{commit.version.pk}:{commit.id}"
        if not COMMIT_ID.fullmatch(commit.id) or cache.get(key):
            continue
        pull_requests: list[MergedPullRequest] = []
        with suppress(ResourceNotFound, AccessDenied):
            pull_requests += provider.fetch_commit_pull_requests(client, commit.id)
        if not pull_requests:
            if recent is None:
                recent = []
                with suppress(ResourceNotFound, AccessDenied):
                    recent += provider.fetch_merged_pull_requests(client, _ANY_TIME)
            pull_requests = [merged for merged in recent if commit.id in merged.commits]
        if authors := _get_people(pull_requests):
            add_pull_request_authors(commit.version, commit.id, authors)
        cache.set(key, 1, RETRY_SECONDS)


def _find_agent_commits(repository: Repository) -> Iterator[AgentCommit]:
    requests = ChangeRequest.objects.open().filter(
        project=repository.project_id,
        gate_results__name=KNOWN_AUTHORS_GATE,
        gate_results__params__has_agent_commits=True,
    )
    for request in requests.select_related("release", "environment"):
        repositories = list(repository.project.repositories.active())
        changes = load_version_changes(request.release, request.environment)
        for commit in match_authors(
            find_change_history(request.environment_id, changes).credits
        ).agent_commits:
            if find_repository(commit.version, repositories) == repository:
                yield commit


def find_requesters(description: str) -> list[str]:
    """Return the logins that a pull request's description names as directing an agent."""
    return _REQUESTER.findall(description)[:10]


def _get_people(pull_requests: Iterable[MergedPullRequest]) -> list[dict[str, str]]:
    logins = dict.fromkeys(
        login[:254]
        for merged in pull_requests
        for login in (merged.author, *find_requesters(merged.text))
    )
    authors = [{"login": login} for login in logins if login and not login.endswith("[bot]")]
    return [author for author in authors if not is_coding_agent(author)]
