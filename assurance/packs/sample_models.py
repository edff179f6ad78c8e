"""Who vouched for, validated and reviewed the models and prompts of sampled changes."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final

from assurance.packs.lists.releases import DISPLAY_NAME_SQL
from assurance.packs.snapshot import DatabaseSnapshot
from assurance.rules.model_reviews import build_corrected_on_sql, build_model_review_sql
from catalog.models import ArtifactKind
from releases.models.validation import ValidationState

type Fact = tuple[str, str]
"""A label and its value."""
type _Row = Mapping[str, Any]

_VALIDATIONS: Final[dict[str, str]] = {
    ValidationState.CURRENT: "validated",
    ValidationState.MISSING: "not validated",
    ValidationState.REJECTED: "rejected",
    ValidationState.EXPIRED: "validation expired",
    ValidationState.NOT_INDEPENDENT: "validation not independent",
}
_PERSON: Final = f"{DISPLAY_NAME_SQL.format('u')} AS name, u.pseudonym"

_MODELS_SQL: Final = f"""
SELECT to_json(model) FROM (
    SELECT cr.number, coalesce(nullif(a.registry_name, ''), a.name) || ' ' || v.version AS name,
        started.at AS started_at, mv.id IS NOT NULL AS is_from_registry,
        mv.trained_by <> '' AS has_trainer_name,
        ARRAY(SELECT to_json(row) FROM (
            SELECT {_PERSON}, voucher.vouched_at AS at, voucher.commit, voucher.problem
            FROM models_registry_voucher voucher JOIN catalog_user u ON u.id = voucher.vouched_by_id
                JOIN models_registry_modelversion vouched ON vouched.id = voucher.version_id
                JOIN catalog_artifactversion same ON same.id = vouched.artifact_version_id
                JOIN catalog_artifact owner ON owner.id = same.artifact_id
            WHERE voucher.digest = v.digest AND owner.project_id = cr.project_id
            ORDER BY voucher.id) row) AS vouchers,
        entry AS review,
        (SELECT to_json(row) FROM (SELECT {_PERSON} FROM catalog_user u
            WHERE id = (entry -> 'validators' ->> 0)::bigint) row) AS validator,
        (SELECT to_json(row) FROM (SELECT {_PERSON} FROM catalog_user u
            WHERE id = (entry -> 'card_reviewers' ->> 0)::bigint) row) AS card_reviewer,
        {build_corrected_on_sql("cr.number", "v.id", "entry -> 'validators'")} AS validation_corrected_on,
        {build_corrected_on_sql("cr.number", "v.id", "entry -> 'card_reviewers'")} AS card_corrected_on
    FROM releases_changerequest cr JOIN releases_releaseitem i ON i.release_id = cr.release_id
        JOIN catalog_artifactversion v ON v.id = i.artifact_version_id
        JOIN catalog_artifact a ON a.id = v.artifact_id
        LEFT JOIN models_registry_modelversion mv ON mv.artifact_version_id = v.id
        CROSS JOIN LATERAL (SELECT min(started_at) AS at FROM deployments_deployment
            WHERE change_request_id = cr.number) started
        LEFT JOIN LATERAL {build_model_review_sql("cr.number", "v.id", "started.at")} recorded
            ON started.at IS NOT NULL AND a.kind = '{ArtifactKind.MODEL}'
    WHERE cr.number = ANY(%(numbers)s::bigint[])
        AND a.kind IN ('{ArtifactKind.MODEL}', '{ArtifactKind.PROMPT}')
    ORDER BY cr.number, i.id
) model
"""  # noqa: S608 -- interpolates only constants; the request numbers are a parameter


def load_model_facts(
    snapshot: DatabaseSnapshot, numbers: Sequence[int], pseudonyms: set[str]
) -> dict[int, list[Fact]]:
    """Return the facts by change request; one query.

    Args:
        pseudonyms: receives those of the named people, by which an erasure finds the pack.
    """
    facts: dict[int, list[Fact]] = defaultdict(list)
    for (model,) in snapshot.all(_MODELS_SQL, {"numbers": list(numbers)}):
        people = (*model["vouchers"], model["validator"], model["card_reviewer"])
        pseudonyms.update(person["pseudonym"] for person in people if person)
        facts[model["number"]] += [
            (label, f"{model['name']}: {text}") for label, text in _describe(model)
        ]
    return dict(facts)


def _describe(model: _Row) -> Iterator[Fact]:
    if model["has_trainer_name"]:
        yield (
            "Registry name",
            "the trainer's name is client-reported, and does not prove who trained it",
        )
    for voucher in model["vouchers"]:
        yield "Voucher", _describe_voucher(voucher, model["started_at"])
    if model["is_from_registry"] and not model["vouchers"]:
        yield "Voucher", "none"
    if not (review := model["review"]):
        return
    validation = _VALIDATIONS[review["validation"]]
    yield (
        "Validation",
        _describe_review(validation, model["validator"], model["validation_corrected_on"]),
    )
    card = "reviewed" if review["is_card_reviewed"] else "not reviewed"
    yield "Card review", _describe_review(card, model["card_reviewer"], model["card_corrected_on"])


def _describe_voucher(voucher: _Row, started_at: str | None) -> str:
    at = datetime.fromisoformat(voucher["at"]).astimezone(UTC)
    parts = [voucher["name"], f"{at:%Y-%m-%d %H:%M} UTC"]
    if voucher["commit"]:
        parts.append(f"commit {voucher['commit'][:12]}")
    if started_at and at > datetime.fromisoformat(started_at):
        parts.append("after the deployment started")
    text = ", ".join(parts)
    return f"{text}. Does not count. {voucher['problem']}" if voucher["problem"] else text


def _describe_review(state: str, person: _Row | None, corrected_on: str | None) -> str:
    text = f"{state} ({person['name']})" if person else state
    return f"{text}. Corrected on {corrected_on}: not independent." if corrected_on else text
