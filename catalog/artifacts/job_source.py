"""Compare the commit that a CI job reports with the one in its identity token."""

import hashlib
import re
from base64 import b64decode
from collections.abc import Iterable
from typing import Final
from urllib.parse import unquote

from catalog.errors import InvalidInput
from catalog.models import User

_HOST: Final = re.compile(r"^(\w+://[^/]*|[^/]*:)")
_MIN_HASH_LENGTH: Final = 7


def find_contradicting_commit(
    caller: User, repository: str, commits: Iterable[str], tag_object: str = ""
) -> str:
    """Return the commit of the caller's job if a history of the same repository lacks it, or "".

    Args:
        commits: the reported commit and its listed ancestors. A job may commit before it builds.
        tag_object: an annotated tag in Base64, because a token can have its hash instead.
    """
    job_repository, job_commit = caller.job_source
    if not job_commit or not may_be_same_repository(repository, job_repository):
        return ""
    expected = _resolve_tag(job_commit, tag_object)
    is_listed = any(
        len(pk) >= _MIN_HASH_LENGTH and expected.startswith(pk.lower()) for pk in commits
    )
    return "" if is_listed else expected


def may_be_same_repository(first: str, second: str) -> bool:
    """Compare URLs or paths such as ``acme/api``. Hosts have aliases, and an empty value can be any."""
    short, long = sorted(map(_get_path, (first, second)), key=len)
    return not short or f"/{long}".endswith(f"/{short}")


def _get_path(repository: str) -> str:
    return unquote(_HOST.sub("", repository)).lower().strip("/").removesuffix(".git")


def _resolve_tag(object_id: str, tag_object: str) -> str:
    try:
        content = b64decode(tag_object, validate=True)
    except ValueError:
        raise InvalidInput.for_field("tag_object", "Encode the tag object in Base64.") from None
    stored = b"tag %d\0%s" % (len(content), content)
    target = re.match(rb"object ([0-9a-f]{40,64})\n", content)
    ids = {hashlib.new(name, stored).hexdigest() for name in ("sha1", "sha256")}
    return target[1].decode() if target and object_id in ids else object_id
