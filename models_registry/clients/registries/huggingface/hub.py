"""Requests to the Hub's HTTP API.

Endpoints follow ``HfApi.model_info``, ``list_models``, ``list_repo_tree``, ``auth_check`` and
``hf_hub_url``, and errors follow ``hf_raise_for_status``, in huggingface_hub 2.8.
"""

import re
from collections.abc import Generator, Iterator, Mapping
from contextlib import closing
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import quote

import requests

from common.rate_limits import parse_rate_limit
from models_registry.clients.base import (
    RegistryError,
    RegistryObjectNotVisible,
    RegistryRejected,
    RegistryUnavailable,
)
from models_registry.clients.http import HttpClient
from models_registry.clients.per_model import MAX_PAGES
from models_registry.clients.values import get_object, to_text

_COMMIT: Final = re.compile(r"[0-9a-f]{40}")


class Missing(RegistryObjectNotVisible):
    """The repository is visible, but does not have the revision or file."""


class Gated(RegistryRejected):
    """The account has no access to the files of a gated repository."""


class Hub:
    """The Hub at one URL.

    Attributes:
        delay: The seconds until the rate limit allows as many API requests again.
    """

    def __init__(self, url: str, token: str) -> None:
        if not (token.isascii() and token.isprintable()):
            raise RegistryRejected("The registry's secret must be a Hugging Face access token.")
        self.url = url
        self.delay = self._api_requests = 0
        authorization = f"Bearer {token}" if token else ""
        self._http = HttpClient("Hugging Face", url, authorization, observe=self._track_rate_limit)

    def list_repositories(self, owner: str) -> list[str]:
        """Return the names of an owner's models."""
        rows = self._list(self._http, f"{self.url}/api/models?author={quote(owner)}")
        return [to_text(row.get("id")) for row in rows]

    def fetch_info(self, name: str, revision: str = "") -> Mapping[str, Any]:
        """Describe a repository at a revision, or at its default branch. ``sha`` is the commit."""
        suffix = f"/revision/{quote(revision, safe='')}" if revision else ""
        http = self._for(name, f"revision {revision}")
        info = get_object(http.fetch_json(f"{self.url}/api/models/{quote(name)}{suffix}")[0])
        commit = to_text(info.get("sha"))
        if not _COMMIT.fullmatch(commit) or (_COMMIT.fullmatch(revision) and commit != revision):
            raise RegistryUnavailable(
                f"Hugging Face did not return the requested commit of {name}."
            )
        return info

    def check_access(self, name: str) -> None:
        """Raise ``Gated`` without access. Anyone can read a gated repository's README.md.

        See huggingface/transformers#26257. Other refusals are ignored, because a mirror may lack this
        endpoint.
        """
        url = f"{self.url}/api/models/{quote(name)}/auth-check"
        try:
            with closing(self._for(name, "access check").stream(url)) as chunks:
                next(chunks, None)
        except RegistryRejected as error:
            if isinstance(error, Gated):
                raise

    def list_tree(self, name: str, commit: str) -> Iterator[Mapping[str, Any]]:
        """Yield every file and folder of a commit."""
        url = f"{self.url}/api/models/{quote(name)}/tree/{commit}?recursive=true&expand=false"
        return self._list(self._for(name, f"commit {commit}"), url)

    def read(self, name: str, commit: str, path: str) -> Generator[bytes]:
        """Stream a file."""
        url = f"{self.url}/{quote(name)}/resolve/{commit}/{quote(path)}"
        return self._for(name, f"file {path} in commit {commit}").stream(url)

    def _track_rate_limit(self, response: requests.Response) -> None:
        header = response.headers.get("RateLimit", "")
        if header.startswith('"api"') and (limit := parse_rate_limit(header)):
            self._api_requests += 1
            remaining, seconds = limit
            self.delay = seconds if remaining < self._api_requests else 0

    def _for(self, name: str, wanted: str) -> HttpClient:
        return replace(self._http, explain=partial(self._explain, name, wanted))

    def _explain(self, name: str, wanted: str, response: requests.Response) -> RegistryError | None:
        code, status = response.headers.get("X-Error-Code"), response.status_code
        if code == "GatedRepo":
            return Gated(
                f"{name} is a gated repository. Request access at {self.url}/{name}, and add an "
                "access token of that account as the registry's credentials."
            )
        if code in {"RevisionNotFound", "EntryNotFound"}:
            return Missing(f"{name} has no {wanted} on Hugging Face.")
        if response.headers.get("X-Error-Message", "").startswith("Invalid credentials"):
            return None
        if code == "RepoNotFound" or status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.NOT_FOUND}:
            return RegistryObjectNotVisible(
                f"{name} does not exist on Hugging Face or is private. Check the name, or add an "
                "access token as the registry's credentials."
            )
        return None

    def _list(self, http: HttpClient, url: str) -> Iterator[Mapping[str, Any]]:
        for _ in range(MAX_PAGES):
            rows, url = http.fetch_json(url)
            if not isinstance(rows, list):
                raise RegistryUnavailable("Hugging Face did not return a list.")
            yield from map(get_object, rows)
            if not url:
                return
        raise RegistryUnavailable("Hugging Face pagination does not terminate.")
