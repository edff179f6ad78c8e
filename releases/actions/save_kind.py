"""Validate and save a custom evidence kind."""

from collections.abc import Sequence
from io import BytesIO
from typing import Any, Final

from django.conf import settings

from audit.record import record
from catalog.errors import InvalidInput
from catalog.models import User
from catalog.permissions import PortalPermission, require_portal
from catalog.protection.review import reviewed_action
from common.canonical import NotCanonical, digest_of
from releases.audit_events import ReleaseEvent
from releases.models import CustomKind
from releases.parsers.custom import Custom, NoDefinition
from releases.parsers.errors import EvidenceRejected
from releases.parsers.known import parser_paths
from releases.parsers.port import Parsed
from releases.protection.evidence_kinds import review_evidence_kind

MOST_EXAMPLES: Final = 5


@reviewed_action("save_kind")
def save_kind(definition: Any, *, examples: Sequence[str], by: User) -> CustomKind:
    """Save the next version of a custom kind. Existing reports keep their parsed facts.

    Raises:
        NotPermitted: ``by`` may not edit policies.
        InvalidInput: the definition is invalid, or an example does not match it.
        ApprovalRequired: the change needs a second person and was saved as a proposal.
    """
    require_portal(PortalPermission.EDIT_POLICIES, by)
    results = try_kind(definition, examples)
    name = str(definition["name"])
    newest = CustomKind.objects.select_for_update().filter(name=name).order_by("-version").first()
    review_evidence_kind(name, newest.definition if newest else {}, definition)
    custom_kind = CustomKind.objects.create(
        name=name,
        version=newest.version + 1 if newest else 1,
        definition=definition,
        examples=[
            {"text": text, "outcome": str(parsed.outcome), "facts": dict(parsed.facts)}
            for text, parsed in zip(examples, results, strict=True)
        ],
        made_by=by,
    )
    record(
        ReleaseEvent.KIND_SAVED,
        subject=custom_kind,
        by=by,
        version=custom_kind.version,
        digest=digest_of(definition),
    )
    return custom_kind


def try_kind(definition: Any, examples: Sequence[str]) -> list[Parsed]:
    """Parse each example with the definition, without saving anything.

    Raises:
        InvalidInput: the definition is invalid, or an example does not match it.
    """
    try:
        digest_of(definition)
        kind = Custom(definition)
    except NoDefinition as error:
        raise InvalidInput.of("definition", str(error)) from None
    except NotCanonical as error:
        raise InvalidInput.of("definition", f"{error.path}: {error.sentence}") from None
    if kind.kind in parser_paths():
        raise InvalidInput.of(
            "definition", f"name: {kind.kind} is an installed evidence kind. Choose another name."
        )
    if not 0 < len(examples) <= MOST_EXAMPLES:
        raise InvalidInput.of("examples", f"Provide 1 to {MOST_EXAMPLES} example reports.")
    results = []
    for number, text in enumerate(examples, 1):
        try:
            raw = BytesIO(text.encode(errors="replace"))
            results.append(kind.parse(raw, limit=settings.EVIDENCE_MAX_BYTES))
        except EvidenceRejected as refusal:
            raise InvalidInput.of("examples", f"Report {number}: {refusal.sentence}") from None
    return results
