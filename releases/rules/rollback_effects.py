"""What a rollback does besides returning to a good state. Each reason is a risk, and needs an approver."""

from collections.abc import Iterator

from releases.changes.list_rows import get_change_request_url
from releases.context.change import ChangeContext
from releases.history.timeline import COMMIT
from releases.reasons import Reason, Risk


def find_rolled_back_state(context: ChangeContext) -> Iterator[Reason]:
    restoration = context.past.restoration
    change = restoration.rolled_back_by if restoration else None
    if change:
        risk = Risk.ROLLED_BACK_STATE(
            "It returns to a state that was rolled back by CR-{change_request}.",
            change_request=change.number,
        )
        yield risk.with_link(
            get_change_request_url(change.number), f"View {change.label}"
        ).serious()


def find_overwritten_changes(context: ChangeContext) -> Iterator[Reason]:
    restoration = context.past.restoration
    if restoration is None:
        return
    replaced = {row.change for row in restoration.undone if row.part != COMMIT}
    for change in context.past.overwritten:
        if change in replaced:
            risk = Risk.UNDOES_LATER_CHANGE(
                "It also undoes CR-{change_request} ({release}), which was deployed after this rollback "
                "was requested.",
                change_request=change.number,
                release=change.release_name,
            )
        else:
            risk = Risk.UNDOES_LATER_CHANGE(
                "CR-{change_request} ({release}) was deployed after this rollback was requested. The "
                "rollback runs from an earlier commit, so it may undo its scripts and settings.",
                change_request=change.number,
                release=change.release_name,
            )
        yield risk.with_link(
            get_change_request_url(change.number), f"View {change.label}"
        ).serious()
