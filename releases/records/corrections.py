"""Add dated corrections to change records, and the records that are missing."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from typing import Final

from django.db import IntegrityError, transaction

from catalog.artifacts.author_accounts import needs_account
from catalog.artifacts.author_statements import ADMITTED_KEY
from catalog.artifacts.authors import BEFORE_STARTING_COMMIT_KEY
from catalog.models import IdentityKind
from common.db.raw_sql import fetch_with_custom_plan
from releases.contents.code_reviews import CommitOrigin
from releases.models import ChangeRecord, CommitLookup, CorrectionCause, RecordCorrection
from releases.records.added_authors import add_admissions, add_authors, list_added_authors
from releases.records.authors import iter_commits, list_lookups, load_accounts, load_versions
from releases.records.authorship import Accounts, Authorship, identify, iter_parties
from releases.records.independence import build_assessment
from releases.records.writing import reconstruct_records
from releases.states import OPEN_STATES

BATCH_SIZE: Final = 1000

MAY_BE_OUTDATED_SQL: Final = f"""(rec.identities IS NULL OR rec.identities <> '[]' AND EXISTS (
        SELECT FROM jsonb_path_query(rec.identities, '$[*].*') name
        WHERE EXISTS (SELECT FROM catalog_user WHERE email <> '' AND lower(email) = name ->> 0 OFFSET 0)
            OR EXISTS (SELECT FROM catalog_identity
                WHERE kind IN {tuple(IdentityKind.values)} AND lower(value) = name ->> 0 OFFSET 0))
    OR EXISTS (SELECT FROM releases_recordcorrection WHERE record_id = rec.change_request_id OFFSET 0)
    OR EXISTS (SELECT FROM catalog_artifactversion WHERE id = ANY(rec.version_ids)
        AND NOT coalesce(rec.authorship -> 'vouchers' -> id::text, '[]')
            @> (author_statements -> '{ADMITTED_KEY}') OFFSET 0)
    OR rec.author_counts <> ARRAY(SELECT jsonb_array_length(authors) FROM catalog_artifactversion
        WHERE id = ANY(rec.version_ids) ORDER BY id))"""  # noqa: S608 -- constants
"""Whether the record ``rec`` is missing, or a linked identity, added author or voucher could correct it."""

_CANDIDATES_SQL: Final = f"""
SELECT number, rec.change_request_id IS NULL
FROM releases_changerequest cr LEFT JOIN releases_changerecord rec ON rec.change_request_id = number
WHERE number = ANY(%(numbers)s::bigint[]) AND cr.state <> ALL(%(open)s::text[]) AND {MAY_BE_OUTDATED_SQL}
ORDER BY number DESC LIMIT {BATCH_SIZE}
"""  # noqa: S608 -- constants


def update_records(numbers: Collection[int]) -> None:
    """Reconstruct or correct the newest ``BATCH_SIZE`` of these requests that may need it. Idempotent.

    It takes no lock. Of two concurrent corrections, the second is dropped and found again later.
    """
    if not numbers:
        return
    candidates = dict(
        fetch_with_custom_plan(
            _CANDIDATES_SQL, {"numbers": list(numbers), "open": list(map(str, OPEN_STATES))}
        )
    )
    if missing := [number for number, is_missing in candidates.items() if is_missing]:
        reconstruct_records(missing)
        update_records(list(candidates))
    elif candidates:
        records = (
            ChangeRecord.objects.filter(pk__in=candidates).defer("commit_details").order_by("pk")
        )
        _correct_authors(
            list(records.select_related("change_request").prefetch_related("corrections"))
        )


def record_commit_origins(number: int, origins: Mapping[str, CommitOrigin | None]) -> None:
    """Record what the Git provider showed about some commits, and end their lookups."""
    record = ChangeRecord.objects.prefetch_related("corrections").get(pk=number)
    authorship: Authorship = deepcopy(record.assessments[-1].authorship)
    listed = iter_commits(record.change_request, load_versions(record.version_ids))
    old = {commit["id"] for commit, _ in listed if BEFORE_STARTING_COMMIT_KEY in commit}
    accounts = load_accounts(
        person
        for row in origins.values()
        if row
        for person in (*row.writers, {"login": row.merged_by})
    )
    for commit, origin in origins.items():
        # Importing a repository pushes all earlier commits, so their pusher need not be their author.
        if origin and (origin.merged_by or commit not in old):
            mergers = [{"login": origin.merged_by}] if origin.merged_by else []
            authorship["origins"].append(
                {
                    "commits": [commit],
                    "writers": [
                        identify(row, accounts) for row in origin.writers if needs_account(row)
                    ],
                    "merged_by": [identify(row, accounts) for row in mergers],
                    "is_reviewed": False,
                }
            )
    _close_provider_gap(authorship)
    with suppress(IntegrityError), transaction.atomic():
        if authorship != record.assessments[-1].authorship:
            _build_correction(record, authorship, CorrectionCause.PROVIDER_READ).save()
        record.lookups.filter(commit__in=origins).delete()


def _close_provider_gap(authorship: Authorship) -> None:
    """Drop the unnamed author who stood for the provider's answer, once it shows who wrote every commit.

    A writer without an account remains an unknown author, under their own name.
    """
    named = [party for party in authorship["authors"] if party]
    commits = {commit for party in named for commit in party.get("commits", [""])}
    shown = {
        commit
        for origin in authorship["origins"]
        if origin["writers"]
        for commit in origin["commits"]
    }
    if authorship.get("awaits_provider") and commits and commits <= shown:
        authorship["authors"] = named


def _correct_authors(records: Sequence[ChangeRecord]) -> None:
    versions = {
        row.pk: row for row in load_versions([pk for row in records for pk in row.version_ids])
    }
    added = {record.pk: list(list_added_authors(record, versions)) for record in records}
    authors = [row.author for rows in added.values() for row in rows]
    accounts = load_accounts(
        authors + [row for record in records for row in record.assessments[-1].identities]
    )
    corrections, lookups = [], list[CommitLookup]()
    for record in records:
        before = record.assessments[-1].authorship
        authorship = _link(deepcopy(before), accounts)
        cause = (
            CorrectionCause.AUTHORS_ADDED
            if authorship == before
            else CorrectionCause.IDENTITY_LINKED
        )
        own_versions = [versions[pk] for pk in record.version_ids]
        add_admissions(authorship, own_versions)
        add_authors(authorship, added[record.pk], accounts)
        if authorship != before:
            corrections.append(_build_correction(record, authorship, cause))
            lookups += list_lookups(record, authorship, own_versions)
    if corrections:
        with transaction.atomic():
            RecordCorrection.objects.bulk_create(corrections, ignore_conflicts=True)
            CommitLookup.objects.bulk_create(lookups, ignore_conflicts=True)


def _link(authorship: Authorship, accounts: Accounts) -> Authorship:
    """Removing a link discovers nothing, so the last account stays until another one is linked."""
    for party in iter_parties(authorship):
        if "user" in (account := identify(party.get("identity", {}), accounts)):
            party.update(account)
    _count_linked_names(authorship)
    return authorship


def _count_linked_names(authorship: Authorship) -> None:
    """A registry's name becomes an author when it is linked to a person."""
    names = authorship.get("vouched_names", [])
    for party in [row for row in names if "user" in row and not row["is_bot"]]:
        names.remove(party)
        authorship["authors"].append({**party, "own_commits": []})


def _build_correction(
    record: ChangeRecord, authorship: Authorship, cause: CorrectionCause
) -> RecordCorrection:
    return RecordCorrection(
        record=record, position=len(record.assessments), cause=cause, **build_assessment(authorship)
    )
