"""Store baselines and diffs encrypted, because variables and ConfigMaps can hold sensitive values."""

import secrets
from base64 import b64decode, b64encode
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

import orjson

from catalog.secrets.encryption import decrypt_secret, encrypt_secret
from common.http.webhook_signing import SecretUnreadable
from deployments.clients.configuration import Configuration
from deployments.findings.configuration.changes import FieldChange
from deployments.models.configuration import FindingDiff
from models_registry.models import Finding

ENCRYPTION_CONTEXT: Final = "observed-configuration"


@dataclass
class BaselineContent:
    """The expected configurations by location, and the salt for the fingerprints of findings."""

    objects: dict[str, Configuration] = field(default_factory=dict)
    salt: str = field(default_factory=secrets.token_hex)

    def encrypt(self) -> str:
        objects = {
            location: (entry.fingerprint, b64encode(entry.packed).decode())
            for location, entry in self.objects.items()
        }
        document = orjson.dumps({"salt": self.salt, "objects": objects})
        return encrypt_secret(document.decode(), context=ENCRYPTION_CONTEXT)

    @classmethod
    def decrypt(cls, stored: str) -> BaselineContent | None:
        """Return None if no configured key decrypts the content."""
        try:
            document = orjson.loads(decrypt_secret(stored, context=ENCRYPTION_CONTEXT))
        except SecretUnreadable:
            return None
        objects = {
            location: Configuration(fingerprint, b64decode(packed))
            for location, (fingerprint, packed) in document["objects"].items()
        }
        return cls(objects, document["salt"])


def save_diff(finding: Finding, changes: Sequence[FieldChange]) -> None:
    document = orjson.dumps([tuple(change) for change in changes]).decode()
    FindingDiff.objects.create(
        finding=finding, content=encrypt_secret(document, context=ENCRYPTION_CONTEXT)
    )


def load_diff(finding: Finding) -> list[FieldChange]:
    """Return the finding's changed fields. Empty if it has none, or no configured key decrypts them."""
    try:
        document = decrypt_secret(finding.diff.content, context=ENCRYPTION_CONTEXT)
    except FindingDiff.DoesNotExist, SecretUnreadable:
        return []
    return [FieldChange(*row) for row in orjson.loads(document)]
