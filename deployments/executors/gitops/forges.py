"""Pull requests and commit statuses on GitHub, GitLab and Gitea.

Sources: GitHub's REST API description (``pulls/*``, ``repos/create-commit-status``), GitLab's
``doc/api/merge_requests.md``, ``doc/api/commits.md`` and
``app/services/ci/create_commit_status_service.rb``, and Gitea's ``/api/swagger``.
"""

import re
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Final, Literal
from urllib.parse import quote, urlencode, urlsplit

import orjson

from common import github
from common.http.guard import OutboundHostUnavailable, OutboundRequestBlocked, send
from common.rate_limits import get_rate_limit_delay
from deployments.executors.gitops.object_fields import get_text
from deployments.executors.port import PermanentError, TransientError

STATUS_NAME: Final = "gatehouse/approval"
MAX_DESCRIPTION_LENGTH: Final = 140
"""GitHub's limit for a status."""
_MAX_RESPONSE_BYTES: Final = 8 * 1024**2
_COMMIT: Final = re.compile(r"[0-9a-f]{40}")

Status = Literal["success", "pending", "failure"]


class ForgeRejected(PermanentError):
    """The provider rejected a request. ``detail`` is its own message."""

    def __init__(self, sentence: str, status: int, detail: str) -> None:
        super().__init__(sentence)
        self.status, self.detail = status, detail


@dataclass(frozen=True)
class PullRequest:
    """A pull request.

    Attributes:
        merged_as: the resulting commit on the base branch, once it is merged.
        pipeline: on GitLab, the pipeline that decides whether it can be merged, as ``commit#id``.
    """

    number: int
    url: str
    is_open: bool
    head: str
    base_branch: str
    merged_as: str
    pipeline: str = ""

    @property
    def status_subjects(self) -> list[str]:
        """What needs the status. ``Forge.set_status`` takes each of them."""
        return [self.head, self.pipeline] if self.pipeline else [self.head]

    def __str__(self) -> str:
        return f"#{self.number}"


class Forge:
    """The API of one repository, in GitHub's dialect. Subclasses override what differs."""

    title = "GitHub"
    collection = "/pulls"

    def __init__(self, repository_url: str, token: str = "", base_url: str = "") -> None:
        """``base_url`` is the start of the repository's URL that is the provider's own address."""
        parts = urlsplit(repository_url)
        self.origin = base_url or f"{parts.scheme}://{parts.netloc}"
        path = parts.path.removeprefix(urlsplit(base_url).path)
        self.path = path.strip("/").removesuffix(".git")
        self._token = token

    @property
    def api_url(self) -> str:
        return f"{github.get_github_api_url(self.origin)}/repos/{self.path}"

    def find(self, branch: str) -> PullRequest | None:
        """Return the pull request from a branch, in any state."""
        return next(map(self._parse, self._list(branch)), None)

    def get(self, number: int) -> PullRequest:
        return self._parse(self.call("GET", f"{self.collection}/{number}"))

    def create(self, branch: str, base: str, title: str, body: str) -> PullRequest:
        fields = {"head": branch, "base": base, "title": title, "body": body}
        return self._parse(self.call("POST", self.collection, fields))

    def close(self, number: int) -> None:
        self.call("PATCH", f"{self.collection}/{number}", {"state": "closed"})

    def set_status(self, commit: str, status: Status, description: str, url: str) -> None:
        """Publish the status that branch protection can require."""
        fields = {"state": status, "context": STATUS_NAME, "target_url": url}
        fields["description"] = description[:MAX_DESCRIPTION_LENGTH]
        self._post_status(commit, fields)

    def _post_status(self, commit: str, fields: dict[str, str]) -> None:
        self.call("POST", f"/statuses/{commit}", fields)

    def _get_headers(self) -> dict[str, str]:
        return github.build_github_headers(self._token)

    def _list(self, branch: str) -> list[Any]:
        query = urlencode({"state": "all", "head": f"{self.path.partition('/')[0]}:{branch}"})
        return list(self.call("GET", f"{self.collection}?{query}"))

    def _read(self, item: Any) -> PullRequest:
        # While a pull request is open, GitHub's merge_commit_sha is only a test merge.
        return PullRequest(
            number=int(item["number"]),
            url=str(item["html_url"]),
            is_open=item["state"] == "open",
            head=item["head"]["sha"],
            base_branch=item["base"]["ref"],
            merged_as=item["merge_commit_sha"] if item["merged_at"] else "",
        )

    def _parse(self, item: Any) -> PullRequest:
        try:
            pull = self._read(item)
            # Providers fill in the commits shortly after creating or merging a pull request.
            commits = (pull.head, pull.head if pull.merged_as == "" else pull.merged_as)
            if all(map(_COMMIT.fullmatch, commits)) and re.match(r"https?://", pull.url):
                return pull
        except LookupError, TypeError, ValueError:
            pass
        raise TransientError(f"{self.title} returned an incomplete pull request.")

    def call(
        self, method: str, path: str, fields: dict[str, Any] | None = None, *, root: str = ""
    ) -> Any:
        """Like ``send``, but parse the response."""
        try:
            return orjson.loads(self.send(method, path, fields, root=root))
        except orjson.JSONDecodeError as error:
            raise TransientError(
                f"{self.title} returned no JSON. Check the Git provider."
            ) from error

    def send(
        self, method: str, path: str, fields: dict[str, Any] | None = None, *, root: str = ""
    ) -> bytes:
        """Request a path below ``root``, by default the repository's API URL, and return the body."""
        headers = {"content-type": "application/json", "user-agent": "Gatehouse"}
        try:
            response = send(
                method,
                (root or self.api_url) + path,
                orjson.dumps(fields) if fields else b"",
                headers | self._get_headers(),
                max_bytes=_MAX_RESPONSE_BYTES,
            )
        except OutboundHostUnavailable as error:
            raise TransientError(error.message) from error
        except OutboundRequestBlocked as error:
            raise PermanentError(error.message) from error
        status, problem = response.status, f"{self.title} returned HTTP {response.status}"
        delay = get_rate_limit_delay(
            status, response.headers, response.content, retry_after=response.retry_after_seconds
        )
        if delay is not None:
            raise TransientError(f"The {self.title} rate limit is exceeded.")
        # GitLab answers 409 while another status of the commit is being written.
        is_busy = status == HTTPStatus.CONFLICT and path.startswith("/statuses/")
        if is_busy or status >= HTTPStatus.INTERNAL_SERVER_ERROR:
            raise TransientError(f"{problem}.")
        if status >= HTTPStatus.MULTIPLE_CHOICES:
            raise ForgeRejected(
                f"{problem} for {method} {path.partition('?')[0]}: {response.text[:200].strip()} "
                "Check the repository URL, and that the token can write pull requests and statuses.",
                status,
                _read_message(response.content),
            )
        return response.content


def _read_message(content: bytes) -> str:
    try:
        return get_text(orjson.loads(content), "message")
    except orjson.JSONDecodeError:
        return ""


class Gitea(Forge):
    """Gitea and Forgejo. Path segments before the owner are the installation's prefix."""

    title = "Gitea"

    @property
    def api_url(self) -> str:
        segments = self.path.split("/")
        return "/".join([self.origin, *segments[:-2], "api/v1/repos", *segments[-2:]])

    def _get_headers(self) -> dict[str, str]:
        return {"authorization": f"token {self._token}"}

    def _list(self, branch: str) -> list[Any]:
        """Search the newest pull requests. ``label`` keeps the name of a deleted branch."""
        items = self.call("GET", f"{self.collection}?state=all&limit=50")
        return [item for item in items if item and item["head"]["label"] == branch]


class GitLab(Forge):
    """GitLab's merge requests."""

    title = "GitLab"
    collection = "/merge_requests"

    @property
    def api_url(self) -> str:
        return f"{self.origin}/api/v4/projects/{quote(self.path, safe='')}"

    def create(self, branch: str, base: str, title: str, body: str) -> PullRequest:
        fields = {"source_branch": branch, "target_branch": base, "title": title}
        return self._parse(self.call("POST", self.collection, {**fields, "description": body}))

    def close(self, number: int) -> None:
        self.call("PUT", f"{self.collection}/{number}", {"state_event": "close"})

    def _post_status(self, commit: str, fields: dict[str, str]) -> None:
        state = fields["state"].replace("failure", "failed")
        commit, _, pipeline = commit.partition("#")
        if pipeline:
            fields = {**fields, "pipeline_id": pipeline}
        try:
            super()._post_status(commit, {**fields, "state": state})
        except PermanentError as error:  # GitLab rejects "pending" for a status that is pending
            if state != "pending" or "Cannot transition status" not in error.sentence:
                raise

    def _get_headers(self) -> dict[str, str]:
        return {"private-token": self._token}

    def _list(self, branch: str) -> list[Any]:
        return list(self.call("GET", f"{self.collection}?{urlencode({'source_branch': branch})}"))

    def _read(self, item: Any) -> PullRequest:
        # A fast-forward merge has no merge commit.
        result = item["merge_commit_sha"] or item["squash_commit_sha"] or item["sha"]
        return PullRequest(
            number=int(item["iid"]),
            url=str(item["web_url"]),
            is_open=item["state"] in {"opened", "locked"},  # locked while it is being merged
            head=item["sha"],
            base_branch=item["target_branch"],
            merged_as=result if item["state"] == "merged" else "",
            pipeline=self._read_pipeline(item),
        )

    def _read_pipeline(self, item: Any) -> str:
        """A status joins one pipeline. That of a merged result runs on a commit of its own."""
        pipeline = item.get("head_pipeline") or {}
        is_merged_result = pipeline.get("ref") == f"refs/merge-requests/{item['iid']}/merge"
        if not is_merged_result and pipeline.get("sha") != item["sha"]:
            return ""  # none yet, or that of an earlier commit
        return (
            f"{pipeline['sha']}#{int(pipeline['id'])}" if _COMMIT.fullmatch(pipeline["sha"]) else ""
        )


FORGES: Final[dict[str, type[Forge]]] = {"github": Forge, "gitlab": GitLab, "gitea": Gitea}
