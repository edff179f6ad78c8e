"""Match model names against patterns and derive artifact names from them."""

import glob
import hashlib
import re
import unicodedata
from fnmatch import fnmatchcase

from catalog.models import Artifact
from models_registry.models import Registry

RETRAINING_TAG = "gatehouse.retraining_request"
"""The MLflow tag that links a version or its run to a retraining request."""

IS_PROMPT_TAG = "mlflow.prompt.is_prompt"
"""The MLflow tag that marks a registered model and its versions as a prompt."""

_MAX_NAME_LENGTH = 160
_HASH_LENGTH = 8


def matches_patterns(name: str, patterns: str) -> bool:
    """Return whether a model name matches any of the comma-separated patterns."""
    return any(fnmatchcase(name, pattern) for pattern in split_patterns(patterns))


def split_patterns(patterns: str) -> list[str]:
    """Split comma-separated patterns."""
    return [pattern.strip() for pattern in patterns.split(",") if pattern.strip()]


def build_exact_pattern(name: str) -> str:
    """Return the pattern for one name. A comma or an outer space can only be matched as any character."""
    return re.sub(r",|^\s|\s$", "?", glob.escape(name))


def build_artifact_name(registry: Registry, name: str) -> str:
    """Return an unused artifact name for a model.

    Uses the model's name if it is valid and free, and otherwise a sanitized name with a hash
    suffix.
    """
    base_name = _sanitize_name(name)
    suffix = hashlib.sha256(f"{registry.pk}/{name}".encode("utf-8", "replace")).hexdigest()[
        :_HASH_LENGTH
    ]
    preferred = base_name if base_name == name else f"{base_name}-{suffix}"
    candidates = [
        preferred,
        f"{base_name}-{suffix}",
        *(f"{base_name}-{suffix}-{count}" for count in range(2, 1000)),
    ]
    taken = set(
        Artifact.objects.filter(
            project_id=registry.project_id, name__startswith=base_name
        ).values_list("name", flat=True)
    )
    return next(candidate for candidate in candidates if candidate not in taken)


def _sanitize_name(name: str) -> str:
    ascii_name = unicodedata.normalize("NFKD", name).encode("ascii", "ignore").decode()
    sanitized = re.sub(r"[^A-Za-z0-9._/-]+", "-", ascii_name)[:_MAX_NAME_LENGTH]
    return sanitized.strip("._/-") or "model"
