"""Another field manager told a workload to run something else than what was approved."""

from collections.abc import Iterator
from datetime import UTC
from typing import Final

from deployments.findings.kind import FindingKind, Found
from deployments.findings.situation import Bound, Situation
from deployments.observation.seen import SpecifiedImage
from deployments.running import Running


class ChangedByHand(FindingKind):
    """``kubectl set image``, an edit, a Helm upgrade: seen before the first pod has started."""

    name = "changed_by_hand"
    title = "Changed by another manager"
    closes = "It ends when the workload is told to run the approved digest again."
    position = 20
    can_restore = True
    can_adopt = True

    def look(self, situation: Situation) -> Iterator[Found]:
        """Compare what each workload was told with what was approved for it."""
        for each in situation.bound:
            specified, approved = each.specified, each.approved
            if specified is None or approved is None or not specified.by:
                continue
            is_approved = specified.digest == approved.digest or _leads_to(
                each, specified, approved
            )
            if specified.container and is_approved:
                continue
            when = f" at {specified.at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}" if specified.at else ""
            yield Found(
                each.place,
                f"{specified.by} set {each.place} to {specified.image}{when}. "
                f"Approved there is {each.wanted}.",
                {"by": specified.by, "image": specified.image, "approved": approved.digest},
                artifact=approved.artifact,
            )


def _leads_to(place: Bound, specified: SpecifiedImage, approved: Running) -> bool:
    """Return whether it was told a tag, and all pods follow it and run the approved digest."""
    ran = {(each.image, each.digest) for each in place.images}
    return ran == {(specified.image, approved.digest)}


KIND: Final = ChangedByHand()
