"""Something runs in the namespace that no binding names."""

from collections import defaultdict
from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from deployments.findings.kind import FindingKind, Found
from deployments.findings.situation import Situation
from deployments.observation.seen import Image, place_of
from models_registry.models import Severity


class Unbound(FindingKind):
    """A workload of its own, or one more container beside those that are bound."""

    name = "unbound"
    title = "Nobody bound it"
    closes = (
        "It ends when an artifact is bound there, when its image is named as a sidecar in the target, "
        "or when it is gone."
    )
    position = 50
    patience = timedelta(seconds=10)

    def severity(self, situation: Situation) -> Severity:
        """It may well be meant."""
        return Severity.MEDIUM

    def look(self, situation: Situation) -> Iterator[Found]:
        """Tell each workload once, and each container that joined a bound one."""
        bound = {(each.workload_kind, each.workload) for each in situation.bindings}
        places: dict[str, list[Image]] = defaultdict(list)
        for image in situation.unbound():
            is_beside = (image.workload_kind, image.workload) in bound
            whole = place_of(image.workload_kind, image.workload)
            places[image.place if is_beside else whole].append(image)
        for place, images in places.items():
            references = sorted({image.image for image in images})
            yield Found(
                place,
                f"{place} runs {', '.join(references)[:500]}, and no artifact is bound there: nobody is "
                "asked about what it runs.",
                {"images": references},
            )


KIND: Final = Unbound()
