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

from audit.privacy.wrapping import Key, new_wrapped_key, unwrap

REMEMBERED: Final = 300.0

_MOST: Final = 10_000

_FIND_OR_MAKE: Final = """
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

_remembered: dict[str, tuple[float, Key | None]] = {}
_not_committed: set[str] = set()


def keys_of(subjects: Collection[str]) -> Mapping[str, Key | None]:
    """Return each subject's key, or None for a destroyed key.

    Raises:
        WrongPrivacyKey: PRIVACY_KEY cannot decrypt a key.
    """
    now = time.monotonic()
    cached: dict[str, Key | None] = {}
    for subject in subjects:
        expires_at, key = _remembered.get(subject, (0.0, None))
        if expires_at > now:
            cached[subject] = key
    missing = [subject for subject in subjects if subject not in cached]
    return cached | _looked_up(missing) if missing else cached


def forget(*subjects: str) -> None:
    """Evict the given subjects' keys from this process's cache, or all keys if none are given."""
    if not subjects:
        _remembered.clear()
        _not_committed.clear()
    for subject in subjects:
        _remembered.pop(subject, None)


def _looked_up(subjects: list[str]) -> dict[str, Key | None]:
    keys: dict[str, Key | None] = {}
    while missing := sorted(set(subjects) - keys.keys()):
        new_keys = {subject: new_wrapped_key(subject)[1] for subject in missing}
        with connection.cursor() as cursor:
            cursor.execute(_FIND_OR_MAKE, [list(new_keys), list(new_keys.values())])
            # A key created by a concurrent transaction is found on the next iteration.
            for subject, wrapped, is_new in cursor.fetchall():
                keys[subject] = unwrap(subject, bytes(wrapped)) if wrapped is not None else None
                _remember(subject, keys[subject], is_new=is_new)
    return keys


def _remember(subject: str, key: Key | None, *, is_new: bool) -> None:
    if is_new:
        _not_committed.add(subject)
        transaction.on_commit(partial(_settle, subject, key))
    elif subject not in _not_committed:
        if len(_remembered) >= _MOST:
            _remembered.clear()
        _remembered[subject] = (time.monotonic() + REMEMBERED, key)


def _settle(subject: str, key: Key | None) -> None:
    _not_committed.discard(subject)
    _remember(subject, key, is_new=False)
