"""Erase a user's profile, linked identities, token names and authorship records."""

from collections.abc import Mapping
from typing import Any, Final

from django.db.models import Q, TextField
from django.db.models.functions import Cast, Lower
from django.utils import timezone

from audit.privacy.deletion import delete_field_values
from audit.privacy.erasers import ErasureResult
from catalog.access.affected_projects import get_user_project_ids
from catalog.accounts.in_progress import WorkInitiator, stop_pending_work
from catalog.artifacts.authors import MLFLOW, normalize_author, parse_noreply_login
from catalog.artifacts.commits import PEOPLE_FIELDS
from catalog.audit_events import CatalogEvent
from catalog.db.locking import lock_projects
from catalog.grants import sync_grants
from catalog.models import (
    Absence,
    ApiToken,
    ArtifactVersion,
    CommitList,
    Identity,
    IdentityKind,
    Invitation,
    User,
    get_system_user,
)
from catalog.protection.erasure import erase_from_config_changes
from common.long_polls.channels import get_account_channel, publish_on_commit

_AUTHOR_FIELDS: Final = ("name", "email", "login", MLFLOW)


def erase(person: User) -> ErasureResult:
    """Reduce the account to an unusable pseudonym that past decisions still reference.

    The pseudonym replaces the user in author lists, so separation of duties can still be checked.
    """
    author_names = get_author_names(person)
    erased = _erase_authorship(person, author_names)
    _erase_job_starter(person, author_names)
    tokens = ApiToken.objects.filter(user=person)
    tokens.filter(revoked_at=None).update(revoked_at=timezone.now())
    publish_on_commit(get_account_channel(person.pk))
    if person.is_active:  # not deactivated earlier, so the user's pending work must be stopped here
        stop_pending_work(WorkInitiator(person), subject=person, by=get_system_user())
    Absence.objects.filter(person=person).delete()
    Invitation.objects.filter(Q(email__in=author_names) | Q(invited_by=person)).delete()
    person.identity_claims.all().delete()
    identities, _ = Identity.objects.filter(user=person).delete()
    Identity.objects.create(user=person, kind=IdentityKind.SCM_LOGIN, value=person.pseudonym)
    erased.counts |= {
        "tokens": tokens.update(name="(erased)"),
        "identities": identities,
        "profile": 1,
        "configuration changes": erase_from_config_changes(person),
    }
    _erase_profile(person)
    sync_grants(*lock_projects(get_user_project_ids(person)))
    return erased


def get_author_names(person: User) -> set[str]:
    """Return the user's linked identities and email address in lowercase. The full name is not included."""
    values = Identity.objects.filter(user=person).values_list("value", flat=True)
    return {value.casefold() for value in (*values, person.email) if value}


def pseudonymize_commits(
    commits: list[dict[str, Any]], person: User, names: set[str]
) -> list[dict[str, Any]]:
    """Return the commits with the person's pseudonym in place of any of the names."""
    return [
        row
        | {
            field: pseudonymize_authors(row[field], person, names)
            for field in row.keys() & PEOPLE_FIELDS
        }
        for row in commits
    ]


def pseudonymize_authors(
    authors: list[dict[str, str]], person: User, names: set[str]
) -> list[dict[str, str]]:
    return [{"login": person.pseudonym} if names & _extract_names(row) else row for row in authors]


def _erase_in_outside_commits(person: User, author_names: set[str]) -> int:
    count = 0
    for row in CommitList.objects.exclude(outside_commits=[]).only("outside_commits").iterator():
        commits = pseudonymize_commits(row.outside_commits, person, author_names)
        if commits != row.outside_commits:
            row.outside_commits = commits
            row.save(update_fields=["outside_commits"])
            count += 1
    return count


def _erase_authorship(person: User, author_names: set[str]) -> ErasureResult:
    erased = ErasureResult({"authorships": _erase_in_outside_commits(person, author_names)})
    for version in _find_candidate_versions(author_names):
        # A version's authors include those of its commits.
        if (
            authors := pseudonymize_authors(version.authors, person, author_names)
        ) != version.authors:
            for row in CommitList.objects.filter(version=version):
                row.commits = pseudonymize_commits(row.commits, person, author_names)
                row.save(update_fields=["commits"])
            version.authors = authors
            version.save(update_fields=["authors"])
            erased.counts["authorships"] += 1
            for event in (CatalogEvent.ARTIFACT_VERSION_REGISTERED, CatalogEvent.AUTHORS_ADDED):
                erased.taken += delete_field_values(version.audit_stream, str(event), "authors")
    return erased


def _erase_job_starter(person: User, names: set[str]) -> None:
    for name in names:
        is_starter = Q(job_starter__login__iexact=name) | Q(job_starter__email__iexact=name)
        ApiToken.objects.filter(is_starter).update(job_starter={"login": person.pseudonym})


def _extract_names(author: Mapping[str, str]) -> set[str]:
    normalized = normalize_author(author)
    names = {normalized.get(field, "") for field in _AUTHOR_FIELDS} | {
        parse_noreply_login(normalized.get("email", ""))
    }
    return {name.casefold() for name in names}


def _find_candidate_versions(author_names: set[str]) -> list[ArtifactVersion]:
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
