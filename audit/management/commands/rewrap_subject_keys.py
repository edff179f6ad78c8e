"""``manage.py rewrap_subject_keys`` re-encrypts subject keys with the first secret in PRIVACY_KEY."""

from typing import Any

from django.core.management.base import BaseCommand

from audit.privacy.rewrapping import rewrap_subject_keys


class Command(BaseCommand):
    help = "Re-encrypt the keys that protect personal data with the first (newest) secret in PRIVACY_KEY."

    def handle(self, *args: Any, **options: Any) -> None:
        """Re-encrypt the keys that use an older secret. Safe to run again after an interruption."""
        self.stdout.write(
            f"Re-encrypted {rewrap_subject_keys()} keys. The old secret is now needed only for backups."
        )
