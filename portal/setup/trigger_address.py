"""Find a trigger's API address from the URL that a user sees in the CI system."""

import re
from collections.abc import Iterator
from posixpath import basename
from typing import Final
from urllib.parse import parse_qs, quote, urljoin, urlsplit

from catalog.models import Project
from common.github import get_github_api_url
from common.triggers.kinds import TriggerKind
from integrations.ci_identity.models import Trust
from integrations.ci_identity.pipelines.snippet import build_snippet
from portal.configuration.copying.repositories import read_repository

_AZURE_PAGE: Final = re.compile(r"/_(build|apps)\b")


def build_api_address(kind: TriggerKind, address: str, project: Project) -> str:
    """Return the API's address for a repository, a pipeline or one of their pages.

    Raises:
        ValueError: the URL names none.
    """
    if kind == TriggerKind.AZURE:
        return _build_azure_address(address)
    if kind == TriggerKind.GITHUB:
        return _build_github_address(address, project)
    return _build_gitlab_address(address, project)


def _build_github_address(address: str, project: Project) -> str:
    url = urlsplit(urljoin("https://github.com", read_repository(address)))
    api = get_github_api_url(f"{url.scheme}://{url.netloc}")
    named = address.partition("/workflows/")[2].partition("?")[0]
    workflow = named or basename(build_snippet(project, "github").file_name)
    return f"{api}/repos/{url.path.strip('/')}/actions/workflows/{workflow}"


def _build_gitlab_address(address: str, project: Project) -> str:
    """The URL alone does not show whether its first folder is a group or GitLab's own path."""
    repository = urljoin("https://gitlab.com", read_repository(address))
    url = urlsplit(repository)
    server = f"{url.scheme}://{url.netloc}"
    for known in _list_gitlab_urls(project):
        if repository.startswith(f"{known}/") and len(known) > len(server):
            server = known
    path = repository.removeprefix(server).strip("/")
    return f"{server}/api/v4/projects/{quote(path, safe='')}"


def _list_gitlab_urls(project: Project) -> Iterator[str]:
    """A GitLab instance's URL is also its OIDC issuer."""
    yield from project.repositories.active().values_list("gitlab_url", flat=True)
    trusts = Trust.objects.active().filter(account__project=project, kind="gitlab")
    for issuer in trusts.values_list("issuer", flat=True):
        yield issuer.rstrip("/")


def _build_azure_address(address: str) -> str:
    url = urlsplit(address if "://" in address else f"https://{address}")
    query = parse_qs(url.query.lower())
    pipeline = (query.get("definitionid") or query.get("pipelineid") or [""])[0]
    page = _AZURE_PAGE.search(url.path)
    if not (page and pipeline.isdecimal()):
        raise ValueError(
            "Enter the URL of the pipeline's page, such as "
            "https://dev.azure.com/acme/payments/_build?definitionId=7."
        )
    project_path = quote(url.path[: page.start()], safe="/%")
    host = url.netloc.rpartition("@")[2]
    return f"{url.scheme}://{host}{project_path}/_apis/pipelines/{pipeline}"
