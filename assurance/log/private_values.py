"""Load private values with their salts, so that commitments can be checked."""

import base64
from collections.abc import Collection, Mapping

from django.db import connection

from audit.privacy.disclosures import DISCLOSURES_SQL, decrypt_disclosure_rows

SaltedValues = Mapping[str, tuple[bytes, str]]
"""(salt, value) by field name."""


def load_salted_values(event_ids: Collection[int]) -> dict[int, SaltedValues]:
    """Return the unerased private values by event ID. Runs one query.

    Raises:
        WrongPrivacyKey: The configured privacy key cannot decrypt a subject key.
    """
    with connection.cursor() as cursor:
        cursor.execute(DISCLOSURES_SQL, {"ids": list(event_ids)})
        opened = decrypt_disclosure_rows(cursor.fetchall())
    return {
        event: {field: (base64.b64decode(salt), value) for field, (salt, value) in fields.items()}
        for event, fields in opened.items()
    }
