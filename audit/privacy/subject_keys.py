"""Create and cache one encryption key per data subject.

Each process caches keys for a few minutes, so that recording an event needs no extra query. Data
written with a key that was destroyed in the meantime is unreadable, as erasure requires. A new key
is cached only after its transaction commits.
"""

import time
from collections.abc import Collection, Mapping
from functools import partial
from typing import Final

from django.db import connection, transaction

from audit.privacy.wrapping import DataKey, new_wrapped_key, unwrap_key

CACHE_TTL_SECONDS: Final = 300.0

_MAX_CACHED_KEYS: Final = 10_000

_GET_OR_CREATE_SQL: Final = """
WITH wanted AS (
    SELECT subject, wrapped FROM unnest(%s::text[], %s::bytea[]) AS w (subject, wrapped)
), made AS (
    INSERT INTO audit_subjectkey (subject, wrapped, made_at)
    SELECT subject, wrapped, clock_timestamp() FROM wanted w
    WHERE NOT EXISTS (SELECT FROM audit_subjectkey k WHERE k.subject = w.subject)
    ORDER BY subject
    ON CONFLICT (subject) DO NOTHING
    RETURNING subject, wrapped
)
SELECT subject, wrapped, true FROM made
UNION ALL
SELECT k.subject, k.wrapped, false FROM audit_subjectkey k JOIN wanted USING (subject)
"""

_key_cache: dict[str, tuple[float, DataKey | None]] = {}
_not_committed: set[str] = set()


def get_subject_keys(subjects: Collection[str]) -> Mapping[str, DataKey | None]:
    """Return each subject's key, or None for a destroyed key.

    Raises:
        WrongPrivacyKey: PRIVACY_KEY cannot decrypt a key.
    """
    now = time.monotonic()
    cached: dict[str, DataKey | None] = {}
    for subject in subjects:
        expires_at, key = _key_cache.get(subject, (0.0, None))
        if expires_at > now:
            cached[subject] = key
    missing = [subject for subject in subjects if subject not in cached]
    return cached | _get_or_create_keys(missing) if missing else cached


def evict_subject_keys(*subjects: str) -> None:
    """Evict the given subjects' keys from this process's cache, or all keys if none are given."""
    if not subjects:
        _key_cache.clear()
        _not_committed.clear()
    for subject in subjects:
        _key_cache.pop(subject, None)


def _get_or_create_keys(subjects: list[str]) -> dict[str, DataKey | None]:
    keys: dict[str, DataKey | None] = {}
    while missing := sorted(set(subjects) - keys.keys()):
        new_keys = {subject: new_wrapped_key(subject)[1] for subject in missing}
        with connection.cursor() as cursor:
            cursor.execute(_GET_OR_CREATE_SQL, [list(new_keys), list(new_keys.values())])
            # A key created by a concurrent transaction is found on the next iteration.
            for subject, wrapped, is_new in cursor.fetchall():
                keys[subject] = unwrap_key(subject, bytes(wrapped)) if wrapped is not None else None
                _cache_key(subject, keys[subject], is_new=is_new)
    return keys


def _cache_key(subject: str, key: DataKey | None, *, is_new: bool) -> None:
    if is_new:
        _not_committed.add(subject)
        transaction.on_commit(partial(_cache_committed_key, subject, key))
    elif subject not in _not_committed:
        if len(_key_cache) >= _MAX_CACHED_KEYS:
            _key_cache.clear()
        _key_cache[subject] = (time.monotonic() + CACHE_TTL_SECONDS, key)


def _cache_committed_key(subject: str, key: DataKey | None) -> None:
    _not_committed.discard(subject)
    _cache_key(subject, key, is_new=False)
