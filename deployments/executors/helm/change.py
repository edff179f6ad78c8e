"""The chart, values and manifests of one change request for a Helm target."""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import partial

from catalog.artifacts.charts import fetch_chart
from catalog.models import ArtifactKind
from deployments.executors.helm.fields import IMAGE_VALUES_FIELD
from deployments.executors.helm.history import History
from deployments.executors.helm.preview import Preview, Previewed
from deployments.executors.helm.release import (
    HelmRelease,
    filter_by_kind,
    find_content_errors,
    translate_registry_errors,
)
from deployments.executors.helm.version import require_supported_helm
from deployments.executors.model_values import ModelValues
from deployments.executors.pinning import Chart, find_pins
from deployments.executors.port import PermanentError
from deployments.rendering import Manifest, Rendering, effective_values
from deployments.rendering.chart_values import Values, read_default_values
from deployments.rendering.comparison import printable
from deployments.rendering.diff import find_images
from releases.models import ChangeKind, ChangeRequest


@dataclass(frozen=True, repr=False)
class Change:
    """Everything that Helm needs for one change request. ``values`` are complete and include the images."""

    archive: bytes
    values: Values
    history: History
    rendering: Rendering
    preview: Preview
    previewed: Previewed


def prepare_change(release: HelmRelease, change_request: ChangeRequest, history: History) -> Change:
    """Download the chart and render it.

    Raises:
        PermanentError, TransientError: the chart cannot be downloaded.
        RenderError: it cannot be rendered.
    """
    require_supported_helm()
    versions = list(change_request.release.artifact_versions.select_related("artifact"))
    if errors := find_content_errors(versions):
        raise PermanentError(errors[0])
    (chart,) = filter_by_kind(versions, ArtifactKind.CHART)
    with translate_registry_errors():
        archive = fetch_chart(chart)
    installed = history.current.objects if history.current else []
    preview = Preview(release, archive, installed, revision=history.next_revision)
    requested, defaults = effective_values(change_request), read_default_values(archive)
    models = ModelValues.load(versions, release.target)
    set_models = partial(models.apply, defaults=defaults)
    pins = find_pins(
        set_models(requested),
        filter_by_kind(versions, ArtifactKind.IMAGE),
        release.target,
        chart=Chart(defaults, lambda other: preview.render(other).objects),
        before=installed,
        mapping=IMAGE_VALUES_FIELD.of(release.target),
    )
    values = pins.apply(set_models(requested))
    previewed = preview.render(values)
    test_images = list_test_images(previewed)
    installed_tests = list_images(history.current.content.tests) if history.current else []
    rendering = Rendering(
        before=preview.hide_installed(previewed),
        after=previewed.objects,
        inputs={"chart": f"{chart.artifact.name} {chart.version}", "chart_digest": chart.digest},
        with_values=lambda other: preview.render(pins.apply(set_models(other))).objects,
        pin=set_models,
        test_images=test_images,
        new_test_images=[image for image in test_images if image not in installed_tests],
        has_generated_fields=bool(previewed.generated),
    )
    has_own_values = change_request.helm_values_id and change_request.kind != ChangeKind.ROLLBACK
    rendering = models.describe(
        rendering,
        requested if has_own_values else None,
        lambda other: preview.render(other.apply(values, defaults)).objects,
    )
    return Change(archive, values, history, rendering, preview, previewed)


def list_images(manifests: Iterable[Manifest]) -> list[str]:
    return sorted({printable(image, 500) for item in manifests for image in find_images(item)})


def list_test_images(previewed: Previewed) -> list[str]:
    """Return the references that only ``helm test`` hooks use."""
    return sorted({*list_images(previewed.tests)} - {*list_images(previewed.objects)})
