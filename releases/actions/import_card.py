"""Import a model card from another tool's document."""

from dataclasses import dataclass, field
from typing import Any, BinaryIO

from django.conf import settings
from django.db import transaction

from catalog.errors import InvalidInput
from catalog.locking import locked
from catalog.models import ArtifactVersion, RiskTier, User
from catalog.permissions import Permission, require
from common.canonical import Json
from releases.actions.add_evidence import MAX_FILE_NAME
from releases.actions.save_card import card_of
from releases.cards.content import OWNER, TIER, Content, cleaned
from releases.cards.fields import BY_NAME
from releases.cards.found import Found
from releases.cards.read_card import LARGEST, VERSION, read_card
from releases.cards.saving import Draft, check_draft, may_own, standing, write_revision
from releases.entering import enter_evidence
from releases.errors import EvidenceRefused
from releases.models import CardRevision, CardSource, Evidence, ModelCard
from releases.outcomes import EvidenceOutcome
from releases.parsers.bounded_read import size_in_words
from releases.parsers.port import Parsed
from releases.storage import hash_of, keep

KIND = "model_card"


@dataclass
class Merged:
    """The result of merging an imported document into a model card."""

    content: Content
    owner: User | None = None
    risk_tier: str = ""
    taken: list[str] = field(default_factory=list)
    replaced: list[str] = field(default_factory=list)
    kept: list[str] = field(default_factory=list)

    @property
    def report(self) -> dict[str, list[str]]:
        """The imported, replaced and unchanged fields, by title."""
        return {"taken": self.taken, "replaced": self.replaced, "kept": self.kept}


def import_card(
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
    require(Permission.EDIT_MODEL_CARD, by, version.artifact.project)
    sha256, size = hash_of(stream)
    if size > min(LARGEST, settings.EVIDENCE_MAX_BYTES):
        message = (
            f"The file is too large ({size_in_words(size)}). The limit for a model card is "
            f"{size_in_words(LARGEST)}."
        )
        raise EvidenceRefused.of("file", message)
    document = read_card(stream, digest=version.digest)
    keep(stream, sha256)
    evidence = Evidence(
        project=version.artifact.project,
        artifact_version=version,
        kind=KIND,
        file_name=file_name[-MAX_FILE_NAME:].replace("\x00", ""),
        sha256=sha256,
        size=size,
        parser_version=VERSION,
        added_by=by,
    )
    return _save(version, document, evidence, replace=replace, by=by)


@transaction.atomic(durable=True)
def _save(
    version: ArtifactVersion, found: Found, evidence: Evidence, *, replace: bool, by: User
) -> CardRevision:
    artifact = version.artifact
    version = locked(version)
    version.artifact = artifact
    evidence.artifact_version = version
    require(Permission.EDIT_MODEL_CARD, by, artifact.project)
    card = card_of(version)
    merged = _merged(card, version, found, replace=replace)
    _refuse_nothing_new(merged, found)
    draft = Draft(
        content=cleaned(merged.content),
        owner=merged.owner,
        risk_tier=merged.risk_tier,
        source=CardSource(found.kind),
        evidence=evidence,
        taken=merged.report,
        left_out=[{"path": skipped.path, "why": skipped.why} for skipped in found.left],
    )
    check_draft(draft, version)
    enter_evidence(evidence, _parsed(found, merged), by=by)
    return write_revision(card, version, draft, by=by)


def _merged(
    card: ModelCard | None, version: ArtifactVersion, document: Found, *, replace: bool
) -> Merged:
    current = standing(card)
    merged = Merged(dict(current.content) if current else {})
    if current is not None:
        merged.owner, merged.risk_tier = current.owner, current.risk_tier
    for name, value in document.content.items():
        if _settle(merged, BY_NAME[name].title, merged.content.get(name), value, replace=replace):
            merged.content[name] = value
    _take_tier(merged, document, replace=replace)
    _take_owner(merged, version, document, replace=replace)
    return merged


def _settle(merged: Merged, title: str, current: Any, imported: Any, *, replace: bool) -> bool:
    """Record whether a field is imported, replaced or kept, and return whether it changes."""
    if current == imported:
        return False
    bucket = merged.taken if not current else merged.replaced if replace else merged.kept
    bucket.append(title)
    return bucket is not merged.kept


def _take_tier(merged: Merged, document: Found, *, replace: bool) -> None:
    if not document.risk_tier:
        return
    if document.risk_tier not in RiskTier.values:
        document.leave("risk tier", f"{document.risk_tier[:40]!r} is not a valid risk tier.")
    elif _settle(merged, TIER, merged.risk_tier, document.risk_tier, replace=replace):
        merged.risk_tier = document.risk_tier


def _take_owner(
    merged: Merged, version: ArtifactVersion, document: Found, *, replace: bool
) -> None:
    if not document.owner:
        return
    account = User.objects.filter(username=document.owner).first()
    if account is None or not may_own(account, version):
        document.leave("owner", "No project member has this username.")
    elif _settle(merged, OWNER, merged.owner, account, replace=replace):
        merged.owner = account


def _refuse_nothing_new(merged: Merged, document: Found) -> None:
    if merged.taken or merged.replaced:
        return
    if merged.kept:
        raise InvalidInput.of(
            "file",
            "Nothing was imported because the card already has other values for "
            f"{', '.join(merged.kept)}. Select the option to replace existing values.",
        )
    raise InvalidInput.of(
        "file",
        f"Nothing was imported because the card already contains everything in this {document.title}.",
    )


def _parsed(document: Found, merged: Merged) -> Parsed:
    count = len(merged.taken) + len(merged.replaced)
    fields = "1 field" if count == 1 else f"{count} fields"
    skipped_count = len(document.left)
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
