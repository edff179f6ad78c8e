"""Stream a large public file through the guard."""

import time
from collections.abc import Iterator
from http import HTTPStatus
from typing import Final
from urllib.parse import urljoin

from common.http.guard import OutboundRequestError, open_response

MAX_REDIRECTS: Final = 5


def iter_download(url: str, *, max_bytes: int, max_seconds: float) -> Iterator[bytes]:
    """Yield the file in chunks. The guard checks each redirect.

    Raises:
        OutboundRequestError: The file is unavailable, incomplete, too large or too slow.
    """
    deadline = time.monotonic() + max_seconds
    too_large = f"The file is larger than {max_bytes // 2**20:,} MB."
    for _ in range(MAX_REDIRECTS + 1):
        with open_response("GET", url, b"", {}) as response:
            if response.has_redirect_location:
                url = _resolve_redirect(url, response.headers["Location"])
                continue
            if response.status_code != HTTPStatus.OK:
                raise OutboundRequestError(f"The server returned HTTP {response.status_code}.")
            if int(response.headers.get("Content-Length", 0)) > max_bytes:
                raise OutboundRequestError(too_large)
            for chunk in response.iter_raw():
                if response.num_bytes_downloaded > max_bytes:
                    raise OutboundRequestError(too_large)
                if time.monotonic() > deadline:
                    raise OutboundRequestError("The download took too long.")
                yield chunk
            return
    raise OutboundRequestError("The server redirected too many times.")


def _resolve_redirect(url: str, location: str) -> str:
    try:
        return urljoin(url, location)
    except ValueError:
        raise OutboundRequestError("The server redirected to an invalid URL.") from None
