"""The names of custom CycloneDX properties for data that the format has no field for."""

from typing import Final

OUT_OF_SCOPE: Final = "gatehouse:out-of-scope"
RISK_TIER: Final = "gatehouse:risk-tier"
OWNER: Final = "gatehouse:owner"
DIGEST: Final = "gatehouse:digest"
REVISION: Final = "gatehouse:revision"
REVISION_DIGEST: Final = "gatehouse:revision-digest"
COMPLETE: Final = "gatehouse:complete"
REVIEWED_AT: Final = "gatehouse:reviewed-at"
NEXT_REVIEW_AT: Final = "gatehouse:next-review-at"
EXPORT_ONLY_PROPERTIES: Final = frozenset(
    {REVISION, REVISION_DIGEST, COMPLETE, REVIEWED_AT, NEXT_REVIEW_AT}
)
"""Properties that describe the exported card itself and are not imported."""
