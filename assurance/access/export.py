"""CSV export of project access and access reviews."""

from collections.abc import Mapping
from typing import Any, Final

from assurance.access.grants import AccessGrant
from assurance.access.models import AccessDecision, AccessReview
from assurance.access.project_access import ProjectAccess, ReviewProgress
from assurance.csv_text import build_csv

CSV_HEADER: Final = (
    "account", "name", "kind", "right", "how", "team", "environments", "may", "counts_for", "given_at",
    "given_by", "until", "last_used", "to_look_at", "verdict", "note", "decided_by", "decided_at",
)  # fmt: skip

SIGNED_REVIEW_CSV_HEADER: Final = (
    "account", "kind", "right", "how", "team", "environments", "may", "counts_for", "until", "to_look_at",
    "verdict", "decided_by", "decided_at",
)  # fmt: skip


def build_access_csv(access: ProjectAccess, progress: ReviewProgress | None = None) -> bytes:
    """Return one CSV row per grant, including the review's decisions if a review is given."""
    conflicts = get_conflicts_by_grant(access)
    rows = [
        _build_row(right, conflicts, progress.get_decision(right) if progress else None)
        for right in access.rights
    ]
    return build_csv(CSV_HEADER, rows)


def get_conflicts_by_grant(access: ProjectAccess) -> Mapping[str, list[str]]:
    """Return the conflict descriptions by grant key."""
    conflicts: dict[str, list[str]] = {}
    for combination in access.combinations:
        suffix = f" in {combination.environment}" if combination.environment else ""
        for key in combination.keys:
            conflicts.setdefault(key, []).append(f"{combination.sentence}{suffix}")
    return conflicts


def _build_row(
    right: AccessGrant, conflicts: Mapping[str, list[str]], decision: AccessDecision | None
) -> tuple[Any, ...]:
    account = right.account
    return (
        account.username,
        account.display_name,
        account.kind,
        right.role,
        str(right.way),
        right.team.slug if right.team else None,
        " ".join(right.environments),
        ", ".join(right.permission_labels),
        "; ".join(right.counts_for),
        right.given_at,
        right.given_by,
        right.until,
        right.last_used,
        "; ".join(conflicts.get(right.key, ())),
        decision.verdict if decision else None,
        decision.note if decision else None,
        decision.decided_by.username if decision else None,
        decision.decided_at if decision else None,
    )


def build_signed_review_csv(review: AccessReview) -> bytes:
    """Return a signed review as CSV. Users appear as pseudonyms, as in the signed document."""
    signed = review.document or {}
    conflicts: dict[str, list[str]] = {}
    for item in signed.get("combinations", ()):
        for key in item["rights"]:
            conflicts.setdefault(key, []).append(
                f"{item['name']} {item['environment'] or ''}".strip()
            )
    rows = [
        (
            item["account"],
            item["kind"],
            item["role"],
            item["way"],
            item["team"],
            " ".join(item["environments"]),
            " ".join(item["verbs"]),
            "; ".join(item["counts_for"]),
            item["until"],
            "; ".join(conflicts.get(item["key"], ())),
            item["verdict"],
            item["decided_by"],
            item["decided_at"],
        )
        for item in (*signed.get("rights", ()), *signed.get("revoked", ()))
    ]
    return build_csv(SIGNED_REVIEW_CSV_HEADER, rows)
