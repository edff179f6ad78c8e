"""The artifacts of an open request that its target will not apply."""

from collections.abc import Sequence

from catalog.models import ArtifactVersion
from releases.hooks import TARGET_NOT_APPLIED
from releases.models import ChangeRequest


def find_skipped_artifacts(
    change_request: ChangeRequest, versions: Sequence[ArtifactVersion]
) -> set[int]:
    """Return their IDs. The target's settings must agree with the last dry run, which may be older."""
    forecast, environment = TARGET_NOT_APPLIED.load(), change_request.environment
    by_settings = forecast(versions, environment, None)
    return by_settings.keys() & forecast(versions, environment, change_request.delivery)
