"""Erase a user's profile, linked identities, token names and authorship records."""

from collections.abc import Mapping
from typing import Final

from django.db.models import TextField
from django.db.models.functions import Cast, Lower
from django.utils import timezone

from audit.privacy.erasers import Erased
from audit.privacy.taking import take_field
from catalog.audit_events import CatalogEvent
from catalog.authors import MLFLOW, cleaned, login_in
from catalog.grants import sync_grants
from catalog.locking import locked_projects
from catalog.models import (
    Absence,
    ApiToken,
    ArtifactVersion,
    Identity,
    IdentityKind,
    User,
    the_portal,
)
from catalog.protection.erasure import erase_from_config_changes
from catalog.reach import projects_of
from catalog.under_way import Cause, stop_under_way

_PARTS: Final = ("name", "email", "login", MLFLOW)


def erase(person: User) -> Erased:
    """Reduce the account to an unusable pseudonym that past decisions still reference.

    The pseudonym replaces the user in author lists, so separation of duties can still be checked.
    """
    author_names = names_of(person)
    erased = _erase_authorship(person, author_names)
    tokens = ApiToken.objects.filter(user=person)
    tokens.filter(revoked_at=None).update(revoked_at=timezone.now())
    if person.is_active:  # not deactivated earlier, so the user's pending work must be stopped here
        stop_under_way(Cause(person), subject=person, by=the_portal())
    Absence.objects.filter(person=person).delete()
    identities, _ = Identity.objects.filter(user=person).delete()
    Identity.objects.create(user=person, kind=IdentityKind.SCM_LOGIN, value=person.pseudonym)
    erased.counts |= {
        "tokens": tokens.update(name="(erased)"),
        "identities": identities,
        "profile": 1,
        "configuration changes": erase_from_config_changes(person),
    }
    _erase_profile(person)
    sync_grants(*locked_projects(projects_of(person)))
    return erased


def names_of(person: User) -> set[str]:
    """Return the user's linked identities and email address in lowercase. The full name is not included."""
    values = Identity.objects.filter(user=person).values_list("value", flat=True)
    return {value.casefold() for value in (*values, person.email) if value}


def _erase_authorship(person: User, author_names: set[str]) -> Erased:
    erased = Erased({"authorships": 0})
    for version in _perhaps_written_by(author_names):
        authors = [
            {"login": person.pseudonym} if author_names & _names_in(author) else author
            for author in version.authors
        ]
        if authors != version.authors:
            version.authors = authors
            version.save(update_fields=["authors"])
            erased.counts["authorships"] += 1
            for event in (CatalogEvent.ARTIFACT_VERSION_REGISTERED, CatalogEvent.AUTHORS_ADDED):
                erased.taken += take_field(version.audit_stream, str(event), "authors")
    return erased


def _names_in(author: Mapping[str, str]) -> set[str]:
    normalized = cleaned(author)
    names = {normalized.get(field, "") for field in _PARTS} | {
        login_in(normalized.get("email", ""))
    }
    return {name.casefold() for name in names}


def _perhaps_written_by(author_names: set[str]) -> list[ArtifactVersion]:
    as_text = ArtifactVersion.objects.annotate(authors_text=Lower(Cast("authors", TextField())))
    versions: dict[int, ArtifactVersion] = {}
    for name in sorted(author_names):
        versions |= {version.pk: version for version in as_text.filter(authors_text__contains=name)}
    return [versions[pk] for pk in sorted(versions)]


def _erase_profile(person: User) -> None:
    person.username = person.pseudonym
    for field in ("first_name", "last_name", "full_name", "email", "job_title", "time_zone"):
        setattr(person, field, "")
    person.is_active = False
    person.is_superuser = False
    person.last_login = None
    person.erased_at = timezone.now()
    # Changing the password hash invalidates all sessions.
    person.set_unusable_password()
    person.save()
    person.user_permissions.clear()
