"""Merge Gatehouse's own pull requests, as far as the branch's protection allows."""

from typing import Final

from deployments.executors.gitops.config import Config
from deployments.executors.gitops.merging.base import Merger
from deployments.executors.gitops.merging.gitea import GiteaMerger
from deployments.executors.gitops.merging.github import GitHubMerger
from deployments.executors.gitops.merging.gitlab import GitLabMerger

_MERGERS: Final[dict[str, type[Merger]]] = {
    "github": GitHubMerger,
    "gitlab": GitLabMerger,
    "gitea": GiteaMerger,
}


def get_merger(config: Config) -> Merger:
    return _MERGERS[config.forge](config.get_forge(), config.branch)
