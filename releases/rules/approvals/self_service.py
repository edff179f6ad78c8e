"""Find the blocks that someone involved in a change lifted themselves.

Such a change has no approval-free path, and its approvers see what was lifted and by whom. Lifting a
calendar restriction or reporting a manual deployment needs only its permission, but approvers see that too.
"""

from collections.abc import Iterator, Sequence
from itertools import chain

from catalog.models import QuarantineKind, User
from releases.context.change import ChangeContext
from releases.context.gate_inputs import reads_card
from releases.gates.messages import format_report_name
from releases.models import BlockKind, ChangeKind, LiftedBlock
from releases.reasons import Reason, Risk
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.stage import GateCheck


def find_self_service(context: ChangeContext, gates: GateCheck) -> list[Reason]:
    """Return the acts that no later deployment has settled. The serious ones need an approver."""
    blocks = [*_find_lifted_blocks(context, gates), *_find_manual_evidence(context, gates.findings)]
    acts = [
        _explain(block.lifted_by, _describe(context, block)).serious(
            when=block.kind not in {BlockKind.RESTRICTION, BlockKind.PREREQUISITE},
            since=block.lifted_at,
        )
        for block in _drop_settled(context, blocks)
    ]
    if context.change_request.kind != ChangeKind.ROLLBACK:
        acts += _find_declared_authors(context)
    # Causing an automatic request is no way around the permission to submit it.
    for user in context.people.unauthorized_requesters if context.environment.protected else ():
        acts.append(_explain(user, "caused this request without permission to submit it").serious())
    return list(dict.fromkeys(acts))


def _explain(user: User, act: str) -> Reason:
    reason = Risk.SELF_SERVICE("{users} is involved in this change and {act}.", act=act)
    return reason.with_users({user.pk: f"{user.display_name} ({user.username})"})


def _describe(context: ChangeContext, block: LiftedBlock) -> str:
    """Name quarantined content as this request does. The stored description has only its digest."""
    for match in context.quarantines:
        if match.bar.pk == block.quarantine_id:
            is_release = match.bar.kind == QuarantineKind.RELEASE
            name = match.what[0].lower() + match.what[1:] if is_release else match.what
            return f"removed the quarantine of {name}"
    return block.description


def _find_lifted_blocks(context: ChangeContext, gates: GateCheck) -> list[LiftedBlock]:
    kinds = {BlockKind.OBJECTION, BlockKind.RESTRICTION, BlockKind.PREREQUISITE}
    if context.change_request.kind != ChangeKind.ROLLBACK:
        if any(finding.reads_validation for finding in gates.findings):
            kinds.add(BlockKind.VALIDATION)
        if any(map(reads_card, context.gates.definitions)):
            kinds.add(BlockKind.MODEL_CARD)
    return [
        block
        for block in context.past.lifted_blocks
        if block.kind in kinds
        and (
            gates.involvement.reason(block.lifted_by_id, block.lifted_at)
            or (block.was_involved and block.project_id == context.project.pk)
        )
    ]


def _find_manual_evidence(
    context: ChangeContext, gates: Sequence[GateFinding]
) -> Iterator[LiftedBlock]:
    """A manual report lifts a block if it overrides another, or arrives once the content was requested."""
    reports = {row.pk: row for gate in gates if gate.uploaders for row in gate.sources}
    uploaders = context.people.get_uploaders(reports.values())
    if not uploaders:
        return
    counts_late = (
        context.environment.protected and context.change_request.kind != ChangeKind.ROLLBACK
    )
    users = context.people.get_accounts(chain(*uploaders.values()))
    for pk, digest, has_replaced, is_late in context.reports.get_upload_circumstances(uploaders):
        report = reports[pk]
        overrides = has_replaced or any(
            other.kind == report.kind
            and other.pk < pk
            and (other.pk not in uploaders or other.remainder)
            for gate in gates
            if report in gate.sources
            for other in gate.sources
        )
        if overrides or (is_late and counts_late):
            when = "over an earlier one" if overrides else "after the content was requested"
            for user in sorted(uploaders[pk]):
                yield LiftedBlock(
                    kind=BlockKind.OBJECTION,
                    description=f"uploaded the {format_report_name(report.kind)} {when}",
                    digest=digest or "",
                    lifted_by=users[user],
                    lifted_at=report.added_at,
                )


def _drop_settled(context: ChangeContext, blocks: Sequence[LiftedBlock]) -> list[LiftedBlock]:
    """Drop the blocks whose content was deployed here since, or whose model was approved here since."""
    settled = context.past.get_settlement_times(blocks)

    def is_settled(block: LiftedBlock) -> bool:
        subject = block.quarantine.digest if block.quarantine else block.digest or block.artifact_id
        return any(
            key in settled and settled[key] > block.lifted_at
            for key in (subject, context.release.content_digest)
        )

    return [block for block in blocks if not is_settled(block)]


def _find_declared_authors(context: ChangeContext) -> Iterator[Reason]:
    """Naming the authors of new content lifts the block on unknown authors."""
    unchanged = {step.to.pk for step in context.steps if not step.changes_content_or_commit}
    declared = [
        row for row in context.people.authors.declared if not unchanged >= {*row.version_ids}
    ]
    people = context.people.get_people(
        row.author for row in declared if isinstance(row.author, int)
    )
    for user in people.values():
        for credit in declared:
            if credit.author == user.pk:
                yield _explain(user, f"declared the authors of {credit.version}").serious()
