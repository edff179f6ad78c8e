"""Find the repository in a clone URL, or in the URL of one of its pages."""

import re
from typing import Final

from releases.contents.commits import build_repository_url

SHORT_NAME: Final = re.compile(r"(?![\d/]+$|(?i:n/a)$)[\w-]+(?:/[\w.-]+)+/?")
URL_START: Final = re.compile(r"[a-z+]+://|[\w.-]+@[\w.-]+:|[\w-]+(?:\.[\w-]+)+(?::\d+)?/")

_HOSTS_WITHOUT_GROUPS: Final = {"github.com", "bitbucket.org", "codeberg.org", "gitea.com"}
_AZURE_SSH_HOSTS: Final = {"ssh.dev.azure.com", "vs-ssh.visualstudio.com"}
# Azure DevOps, CodeCommit and Bitbucket Server
_MARKED_PATH: Final = re.compile(
    r"(?:^|/)(?:_git|codecommit/repositories|(?:projects|users)/[^/]+/repos)/[^/]+"
)
_OWNER_PAGE: Final = re.compile(r"(?:orgs|groups)/|projects/[A-Z\d_]+$|[^/]+/workspace/")
_GITLAB_PAGE: Final = re.compile(r"(?:tree|blob|commits?)/|merge_requests\b")
_PAGE: Final = re.compile(
    r"(?:tree|blob|raw|blame|src)/|(?:pulls?|pull-requests|merge_requests|issues|commits?|branches"
    r"|tags|releases|actions|compare|settings|wiki|milestones)(?:/|$)|(?:activity|security)$"
)


def read_repository(text: str) -> str:
    """Return the repository's web URL, or ``owner/name``.

    Raises:
        ValueError: the text names no repository.
    """
    if SHORT_NAME.fullmatch(text):
        return text.rstrip("/").removesuffix(".git")
    remote = re.sub(r"^(?:git|ssh)://(?![^/]*@)", "ssh://git@", text.removeprefix("git+"))
    url = build_repository_url(remote if "://" in remote or "@" in remote else f"https://{remote}")
    scheme, _, location = url.partition("://")
    host, _, path = location.partition("/")
    host = host.lower().replace("www.github.com", "github.com")
    if host in _AZURE_SSH_HOSTS:
        host, path = "dev.azure.com", "/_git/".join(path.removeprefix("v3/").rsplit("/", 1))
    elif not (remote.endswith(".git") or remote.startswith(("ssh://", "git@"))):
        path = _remove_page(host, path)
    if not (path and host[:1].isalnum()):
        raise ValueError("Write the repository as a URL, such as https://github.com/acme/billing.")
    return f"{scheme}://{host}/{path}"


def _remove_page(host: str, path: str) -> str:
    """Return an empty path for the page of an organization or group."""
    parts = path.split("/")
    if _OWNER_PAGE.match(path):
        return ""
    if host in _HOSTS_WITHOUT_GROUPS:
        return "/".join(parts[:2]) if parts[1:] else ""
    if "-" in parts:
        return "/".join(parts[: parts.index("-")])
    if marked := _MARKED_PATH.search(path):
        return path[: marked.end()]
    if host.endswith(("dev.azure.com", ".visualstudio.com")) or (
        "gitlab" in host and not parts[1:]
    ):
        return ""
    page = _GITLAB_PAGE if "gitlab" in host else _PAGE
    ends = (end for end in range(2, len(parts)) if page.match("/".join(parts[end : end + 2])))
    return "/".join(parts[: next(ends, None)])
