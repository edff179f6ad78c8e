"""Find the commits whose only authors are coding agents. The person who directed the agent is unknown."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Final, NamedTuple

from catalog.artifacts.authors import BEFORE_STARTING_COMMIT_KEY, is_vouched_name
from catalog.artifacts.coding_agents import is_coding_agent
from catalog.models import ArtifactVersion
from releases.contents.author_credits import AuthorCredit

ONLY_AGENTS: Final = "by a coding agent and no person"


class AgentCommit(NamedTuple):
    """A commit of a version. The ID is empty if CI reported none."""

    version: ArtifactVersion
    id: str

    @property
    def message(self) -> str:
        commit = f"the commit {self.id[:8]}" if self.id else "commits"
        return f"{self.version} has {commit} {ONLY_AGENTS}"


def find_agent_commits(
    credited: Iterable[AuthorCredit], is_bot: Callable[[Mapping[str, str]], bool]
) -> Iterator[AgentCommit]:
    """Judge each commit, or the version's author list if CI sent no authors per commit; one query.

    Args:
        is_bot: whether an author is linked to a service account.
    """

    def hides_person(authors: list[Mapping[str, str]]) -> bool:
        others = [author for author in authors if not is_coding_agent(author)]
        return len(others) < len(authors) and all(map(is_bot, others))

    agents = [credit for credit in credited if is_coding_agent(credit.author)]
    version_ids = {pk for credit in agents for pk in credit.version_ids}
    added = {key for credit in agents for key in credit.commits}
    unlisted = {pk for credit in agents if not credit.commits for pk in credit.version_ids}
    if not version_ids:
        return
    versions = ArtifactVersion.objects.filter(pk__in=version_ids).order_by("pk")
    for version in versions.select_related("artifact", "commit_list"):
        commits = version.commit_list.commits if hasattr(version, "commit_list") else []
        ids = [
            commit["id"]
            for commit in commits
            if (version.pk in unlisted or commit["id"] in added)
            and BEFORE_STARTING_COMMIT_KEY not in commit
            and hides_person(commit.get("authors", []))
        ]
        authors = [author for author in version.authors if _is_recent_writer(author)]
        if not ids and hides_person(authors):
            ids = [version.commit]
        yield from (AgentCommit(version, commit_id) for commit_id in ids)


def _is_recent_writer(author: Mapping[str, str]) -> bool:
    return BEFORE_STARTING_COMMIT_KEY not in author and not is_vouched_name(author)
