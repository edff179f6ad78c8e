"""Deterministic identifiers, so that rebuilding a pack gives the same bytes."""

import uuid
from typing import Final

_NAMESPACE: Final = uuid.UUID("8d0c1a5e-5c0b-5f7e-9a51-0d5c8f6f2b11")


def derive_uuid(seed: str, name: str) -> str:
    """Return a version 5 UUID derived from the seed and name."""
    return str(uuid.uuid5(_NAMESPACE, f"{seed}\n{name}"))
