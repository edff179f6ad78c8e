"""The digest that identifies a release's content."""

from collections.abc import Iterable

from common.canonical import canonical_digest


def digest_release_items(items: Iterable[tuple[str, str, str]]) -> str:
    """Return the digest of artifact names, kinds and digests, in any order."""
    rows = [
        {"artifact": name, "kind": kind, "digest": digest} for name, kind, digest in sorted(items)
    ]
    return canonical_digest({"release": "gatehouse.release/v1", "items": rows})
