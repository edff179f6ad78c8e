"""Mirror ``SSO_PROVIDERS`` in the database, so that links and group mappings can reference them."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from django.conf import settings
from django.db import transaction

from catalog.db.locking import lock_row
from catalog.db.validation import apply_changes
from catalog.errors import AlreadyExists, DomainError, InvalidInput
from catalog.models import get_system_user
from integrations.sso.actions.create_provider import create_provider
from integrations.sso.actions.update_provider import record_provider_change
from integrations.sso.models import IdentityProvider
from integrations.sso.validation import ALL_FIELDS, EXCEPTION_FIELDS, check_provider


def sync_settings() -> dict[str, str]:
    """Apply any differences, and return the errors of invalid entries by slug.

    A provider that is invalid or no longer listed is disabled.
    """
    rows = {row.slug: row for row in IdentityProvider.objects.all()}
    errors = {}
    for entry in settings.SSO_PROVIDERS:
        try:
            _sync_entry(entry, rows.get(entry["slug"]))
        except DomainError as error:
            errors[entry["slug"]] = error.message
    listed = {entry["slug"] for entry in settings.SSO_PROVIDERS}
    for slug, row in rows.items():
        if row.from_settings and slug not in listed:
            _apply(row, {"enabled": False, "from_settings": False})
        elif row.from_settings and row.enabled and slug in errors:
            _apply(row, {"enabled": False})
    return errors


def _sync_entry(entry: Mapping[str, Any], row: IdentityProvider | None) -> None:
    fields = {name: value for name, value in entry.items() if name != "client_secret"}
    if unknown := sorted(fields.keys() - set(ALL_FIELDS)):
        raise InvalidInput(
            f"Unknown fields: {', '.join(unknown)}. Valid fields: {', '.join(ALL_FIELDS)}, client_secret."
        )
    # An entry that predates these fields must not lock out its users.
    kept = {name: getattr(row, name) for name in EXCEPTION_FIELDS} if row else {}
    wanted = IdentityProvider(**kept | fields)
    check_provider(wanted)
    values = {name: getattr(wanted, name) for name in ALL_FIELDS}
    values["from_settings"] = True
    if row is None:
        with suppress(AlreadyExists):  # another process was faster
            create_provider(**values, by=get_system_user())
    elif any(getattr(row, name) != value for name, value in values.items()):
        _apply(row, values)


@transaction.atomic(durable=True)
def _apply(provider: IdentityProvider, values: Mapping[str, Any]) -> None:
    provider = lock_row(provider)
    if changed := apply_changes(provider, values):
        provider.encrypted_client_secret = ""
        provider.save()
        record_provider_change(provider, changed, by=get_system_user())
