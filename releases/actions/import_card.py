"""Import a model card from another tool's document."""

from dataclasses import dataclass, field
from typing import Any, BinaryIO

from django.conf import settings
from django.db import transaction

from catalog.db.locking import lock_row
from catalog.errors import InvalidInput
from catalog.models import ArtifactVersion, RiskTier, User
from catalog.permissions import Permission, require_permission
from common.canonical import Json
from common.governance import Exemption, governed
from releases.actions.add_evidence import MAX_FILE_NAME_LENGTH
from releases.actions.save_card import get_model_card, store_card
from releases.evidence.recording import record_evidence
from releases.evidence.storage import hash_stream, store_evidence_file
from releases.model_review.cards.content import (
    OWNER_TITLE,
    RISK_TIER_TITLE,
    CardContent,
    clean_content,
)
from releases.model_review.cards.fields import CARD_FIELDS_BY_NAME
from releases.model_review.cards.import_result import ParsedCard
from releases.model_review.cards.read_card import MAX_CARD_BYTES, VERSION, read_card
from releases.model_review.cards.revisions import (
    ModelCardDraft,
    can_own_card,
    get_current_revision,
    validate_card_draft,
)
from releases.models import CardRevision, CardSource, Evidence, ModelCard
from report_formats.errors import EvidenceRefused
from report_formats.outcomes import EvidenceOutcome
from report_formats.parsing.bounded_read import format_byte_size
from report_formats.port import Parsed

KIND = "model_card"


@dataclass
class MergedCard:
    """The result of merging an imported document into a model card."""

    content: CardContent
    owner: User | None = None
    risk_tier: str = ""
    taken: list[str] = field(default_factory=list)
    replaced: list[str] = field(default_factory=list)
    kept: list[str] = field(default_factory=list)

    @property
    def report(self) -> dict[str, list[str]]:
        """The imported, replaced and unchanged fields, by title."""
        return {"taken": self.taken, "replaced": self.replaced, "kept": self.kept}


@governed(Exemption.MODEL_CARDS)
def import_model_card(
    version: ArtifactVersion,
    stream: BinaryIO,
    *,
    file_name: str = "",
    replace: bool = False,
    by: User,
) -> CardRevision:
    """Save a revision with the document's content, and store the file as evidence.

    Fields that already have a different value are kept and listed in the revision, unless
    ``replace`` is set. Content without a matching card field is listed in ``left_out``.

    Args:
        stream: seekable; read from the start.

    Raises:
        NotPermitted: without ``edit_model_card``.
        EvidenceRejected: the format is not supported.
        InvalidInput: the document contains nothing new.
    """
    require_permission(Permission.EDIT_MODEL_CARD, by, version.artifact.project)
    sha256, size = hash_stream(stream)
    if size > (limit := min(MAX_CARD_BYTES, settings.EVIDENCE_MAX_BYTES)):
        message = (
            f"The file is too large ({format_byte_size(size)}). The limit for a model card is "
            f"{format_byte_size(limit)}."
        )
        raise EvidenceRefused.for_field("file", message)
    document = read_card(stream, digest=version.digest)
    store_evidence_file(stream, sha256)
    evidence = Evidence(
        project=version.artifact.project,
        artifact_version=version,
        kind=KIND,
        file_name=file_name[-MAX_FILE_NAME_LENGTH:].replace("\x00", ""),
        sha256=sha256,
        size=size,
        parser_version=VERSION,
        added_by=by,
        confirmation_ids=list(by.confirmation_ids),
    )
    return _save_import(version, document, evidence, replace=replace, by=by)


@transaction.atomic(durable=True)
def _save_import(
    version: ArtifactVersion, found: ParsedCard, evidence: Evidence, *, replace: bool, by: User
) -> CardRevision:
    artifact = version.artifact
    lock_row(artifact.project)
    version = lock_row(version)
    version.artifact = artifact
    evidence.artifact_version = version
    require_permission(Permission.EDIT_MODEL_CARD, by, artifact.project)
    card = get_model_card(version)
    merged = _merge_document(card, version, found, replace=replace)
    _check_has_changes(merged, found)
    draft = ModelCardDraft(
        content=clean_content(merged.content),
        owner=merged.owner,
        risk_tier=merged.risk_tier,
        source=CardSource(found.kind),
        evidence=evidence,
        taken=merged.report,
        left_out=[{"path": skipped.path, "why": skipped.why} for skipped in found.skipped],
    )
    validate_card_draft(draft, version)
    record_evidence(evidence, _build_report(found, merged), by=by)
    return store_card(card, version, draft, by=by)


def _merge_document(
    card: ModelCard | None, version: ArtifactVersion, document: ParsedCard, *, replace: bool
) -> MergedCard:
    current = get_current_revision(card)
    merged = MergedCard({})
    if current and not current.is_automatic:
        merged = MergedCard(dict(current.content), current.owner, current.risk_tier)
    for name, value in document.content.items():
        if _merge_field(
            merged,
            CARD_FIELDS_BY_NAME[name].title,
            merged.content.get(name),
            value,
            replace=replace,
        ):
            merged.content[name] = value
    _merge_risk_tier(merged, document, replace=replace)
    _merge_owner(merged, version, document, replace=replace)
    if current and current.is_automatic:  # it only fills in what the document lacks
        merged.content = current.content | merged.content
        merged.owner, merged.risk_tier = (
            merged.owner or current.owner,
            merged.risk_tier or current.risk_tier,
        )
    return merged


def _merge_field(
    merged: MergedCard, title: str, current: Any, imported: Any, *, replace: bool
) -> bool:
    """Record whether a field is imported, replaced or kept, and return whether it changes."""
    if current == imported:
        return False
    bucket = merged.taken if not current else merged.replaced if replace else merged.kept
    bucket.append(title)
    return bucket is not merged.kept


def _merge_risk_tier(merged: MergedCard, document: ParsedCard, *, replace: bool) -> None:
    if not document.risk_tier:
        return
    if document.risk_tier not in RiskTier.values:
        document.skip("risk tier", f"{document.risk_tier[:40]!r} is not a valid risk tier.")
    elif _merge_field(
        merged, RISK_TIER_TITLE, merged.risk_tier, document.risk_tier, replace=replace
    ):
        merged.risk_tier = document.risk_tier


def _merge_owner(
    merged: MergedCard, version: ArtifactVersion, document: ParsedCard, *, replace: bool
) -> None:
    if not document.owner:
        return
    account = User.objects.filter(username=document.owner).first()
    if account is None or not can_own_card(account, version):
        document.skip("owner", "No project member has this username.")
    elif _merge_field(merged, OWNER_TITLE, merged.owner, account, replace=replace):
        merged.owner = account


def _check_has_changes(merged: MergedCard, document: ParsedCard) -> None:
    if merged.taken or merged.replaced:
        return
    if merged.kept:
        raise InvalidInput.for_field(
            "file",
            "Nothing was imported because the card already has other values for "
            f"{', '.join(merged.kept)}. Select the option to replace existing values.",
        )
    raise InvalidInput.for_field(
        "file",
        f"Nothing was imported because the card already contains everything in this {document.title}.",
    )


def _build_report(document: ParsedCard, merged: MergedCard) -> Parsed:
    count = len(merged.taken) + len(merged.replaced)
    fields = "1 field" if count == 1 else f"{count} fields"
    skipped_count = len(document.skipped)
    skipped_items = (
        "nothing"
        if not skipped_count
        else "1 item"
        if skipped_count == 1
        else f"{skipped_count} items"
    )
    summary = f"{document.title}: {fields} imported, {skipped_items} skipped."
    if merged.kept:
        summary += f" {len(merged.kept)} kept unchanged."
    facts: dict[str, Json] = {"format": document.kind, **merged.report, "left_out": skipped_count}
    return Parsed(EvidenceOutcome.PASS, facts, summary)
