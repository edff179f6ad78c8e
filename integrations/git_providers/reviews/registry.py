"""The review reader of each Git provider."""

from typing import Final

from integrations.git_providers.reviews.gitea import GiteaReader
from integrations.git_providers.reviews.github import GitHubReader
from integrations.git_providers.reviews.gitlab import GitLabReader
from integrations.git_providers.reviews.reader import ReviewReader

READERS: Final[dict[str, type[ReviewReader]]] = {
    "github": GitHubReader,
    "gitlab": GitLabReader,
    "gitea": GiteaReader,
}
