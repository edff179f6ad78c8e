"""What has become of the artifacts that a deployed change request changed."""

from collections import defaultdict
from dataclasses import dataclass, field

from django.db.models import Q

from catalog.models import ArtifactKind
from releases.models import ChangeRequest


@dataclass(frozen=True)
class ShippedArtifacts:
    """Artifact names by ID.

    Attributes:
        running: those that still have the request's content.
        replaced: those that have newer content, instead of content from before the request.
        moved: the running models of which the request changed only the URI.
    """

    running: dict[int, str] = field(default_factory=dict)
    replaced: dict[int, str] = field(default_factory=dict)
    moved: set[int] = field(default_factory=set)


def trace_shipped_artifacts(
    request: ChangeRequest, *, finishing: ChangeRequest | None = None
) -> ShippedArtifacts:
    """Sort the artifacts that the request's release changed by their current content. Runs one query.

    Args:
        finishing: a request that is about to be marked as deployed.
    """
    item = "release__artifact_versions__"
    rows = ChangeRequest.objects.filter(
        Q(deployed_at__isnull=False) | Q(pk=finishing.pk if finishing else None),
        environment=request.environment_id,
        **{f"{item}artifact__in": request.release.artifact_versions.values("artifact")},
    ).values_list(
        f"{item}artifact",
        f"{item}artifact__name",
        "number",
        "release__content_digest",
        f"{item}digest",
        f"{item}artifact__kind",
        f"{item}uri",
        "not_applied",
    )
    histories = defaultdict(list)
    for pk, name, number, release, digest, kind, uri, skipped in rows.order_by(
        "deployed_at", "number"
    ):
        if pk in skipped or pk in request.not_applied:
            continue
        # A model server loads the URI, whatever the digest.
        location = uri if kind == ArtifactKind.MODEL else ""
        histories[pk, name].append((number, release, (digest, location)))
    shipped = ShippedArtifacts()
    for (pk, name), history in histories.items():
        index = [number for number, _, _ in history].index(request.number)
        _, content, own = history[index]
        # Deploying a release again ships what its first deployment did, unless it sets values.
        repeated = (content, own) if request.helm_values is None else None
        earlier = [item for _, other, item in history[:index] if (other, item) != repeated]
        current = history[-1][2]
        if earlier[-1:] == [own]:
            continue
        if current == own:
            shipped.running[pk] = name
            if earlier and earlier[-1][0] == own[0]:
                shipped.moved.add(pk)
        elif current not in earlier:
            shipped.replaced[pk] = name
    return shipped
