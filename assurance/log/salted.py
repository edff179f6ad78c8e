"""Load private values with their salts, so that commitments can be checked."""

import base64
from collections.abc import Collection, Mapping

from django.db import connection

from audit.privacy.disclosures import DISCLOSED, opened_rows

Salted = Mapping[str, tuple[bytes, str]]
"""(salt, value) by field name."""


def salted_values(event_ids: Collection[int]) -> dict[int, Salted]:
    """Return the unerased private values by event ID. Runs one query.

    Raises:
        WrongPrivacyKey: The configured privacy key cannot decrypt a subject key.
    """
    with connection.cursor() as cursor:
        cursor.execute(DISCLOSED, {"ids": list(event_ids)})
        opened = opened_rows(cursor.fetchall())
    return {
        event: {field: (base64.b64decode(salt), value) for field, (salt, value) in fields.items()}
        for event, fields in opened.items()
    }
