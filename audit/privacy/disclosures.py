"""Decrypt the private values behind entries' commitments, unless they were erased."""

import base64
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

import orjson

from audit.privacy.sealing import unseal
from audit.privacy.wrapping import DataKey, unwrap_key
from common.db.prepared_statements import run_prepared_statement

DISCLOSURES_SQL: Final = """
WITH kept AS (
    SELECT event_id, sealed FROM audit_disclosure WHERE event_id = ANY(%(ids)s::bigint[])
)
SELECT event_id, sealed::text, NULL::text, NULL::bytea FROM kept
UNION ALL
SELECT NULL, NULL, k.subject, k.wrapped FROM audit_subjectkey k
WHERE k.wrapped IS NOT NULL AND k.subject IN (
    SELECT one FROM kept, jsonb_object_keys(sealed) owner, string_to_table(owner, ' ') one
)
"""
"""Selects disclosures and their keys in one snapshot, so that a destroyed key is never used."""

DisclosedValues = Mapping[str, Mapping[str, str]]


def get_disclosed_values(event_ids: Collection[int]) -> dict[int, dict[str, str]]:
    """Return the readable private values by event and field, in one query.

    Raises:
        WrongPrivacyKey: PRIVACY_KEY cannot decrypt a subject key.
    """
    decrypted = decrypt_disclosure_rows(
        run_prepared_statement(DISCLOSURES_SQL, {"ids": list(event_ids)})
    )
    return {
        event: {field: value for field, (_, value) in fields.items()}
        for event, fields in decrypted.items()
    }


def decrypt_disclosure_rows(rows: Iterable[Any]) -> dict[int, dict[str, tuple[str, str]]]:
    """Decrypt ``DISCLOSURES_SQL`` rows into the Base64 salt and value, by event and field."""
    encrypted: dict[int, dict[str, dict[str, str]]] = {}
    keys: dict[str, DataKey | None] = {}
    for event, text, subject, wrapped in rows:
        if event is None:
            keys[subject] = unwrap_key(subject, bytes(wrapped))
        else:
            encrypted[event] = orjson.loads(text)
    decrypted: dict[int, dict[str, tuple[str, str]]] = defaultdict(dict)
    for event, ciphertexts in encrypted.items():
        for private in unseal(ciphertexts, keys):
            decrypted[event][private.field] = (
                base64.b64encode(private.salt).decode(),
                private.value,
            )
    return decrypted
