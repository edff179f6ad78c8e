"""Fetch MLflow list pages in order, sequentially or concurrently.

A page costs MLflow seconds of CPU time, and its server has four workers by default. Page tokens
encode only an offset, so later pages can be prefetched. If a server returns other tokens, pages are
fetched sequentially.
"""

import base64
import json
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any, Final

from models_registry.clients.base import RegistryUnavailable

MAX_CONCURRENT_REQUESTS: Final = 4
MAX_PAGES: Final = 10_000
"""Ends a listing that has a new token on every page."""


@dataclass(frozen=True)
class ListPage:
    """One page of a list response.

    Attributes:
        document: The parsed body.
        digest: Digest of the raw body.
        token: The next page's token. Empty on the last page.
    """

    document: dict[str, Any]
    digest: str
    token: str


PageFetcher = Callable[[str], ListPage]
"""Fetches the page for a token. The first page has an empty token."""


def build_page_token(offset: int) -> str:
    """Return MLflow's page token for an offset (``SearchUtils.create_page_token``)."""
    if not offset:
        return ""
    return base64.b64encode(json.dumps({"offset": offset}).encode()).decode()


def iter_pages(ask: PageFetcher, token: str = "") -> Iterator[ListPage]:
    """Yield pages sequentially, starting at ``token``.

    Raises:
        RegistryUnavailable: Pagination does not terminate.
    """
    seen_tokens = {token}
    while True:
        page = ask(token)
        yield page
        token = page.token
        if not token:
            return
        if token in seen_tokens:
            raise RegistryUnavailable(
                "MLflow pagination does not terminate: a page token was repeated."
            )
        if len(seen_tokens) >= MAX_PAGES:
            raise RegistryUnavailable(
                f"MLflow pagination does not terminate: a list has more than {MAX_PAGES} pages."
            )
        seen_tokens.add(token)


def iter_pages_concurrently(ask: PageFetcher, *, size: int, about: int = 0) -> Iterator[ListPage]:
    """Yield all pages in order while prefetching the next ones.

    Args:
        ask: Fetches a page. Called from threads.
        size: Rows per page.
        about: Expected number of rows, to avoid prefetching past the end. 0 if unknown.

    Raises:
        RegistryUnavailable: A page token repeats.
    """
    pending: dict[int, Future[ListPage]] = {}
    offset, end = 0, max(about, size)
    with ThreadPoolExecutor(MAX_CONCURRENT_REQUESTS, thread_name_prefix="mlflow-pages") as pool:
        try:
            while True:
                # Queue one extra page for the first thread that finishes.
                for start in range(
                    offset, min(end, offset + (MAX_CONCURRENT_REQUESTS + 1) * size), size
                ):
                    if start not in pending:
                        pending[start] = pool.submit(ask, build_page_token(start))
                page = pending.pop(offset).result()
                yield page
                offset += size
                if page.token != build_page_token(offset):
                    break
                if offset >= end:  # more rows than expected
                    end = offset + MAX_CONCURRENT_REQUESTS * size
        finally:
            for future in pending.values():
                future.cancel()
    if page.token:
        yield from iter_pages(ask, page.token)
