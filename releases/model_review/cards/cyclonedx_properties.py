"""The names of custom CycloneDX properties for data that the format has no field for."""

from typing import Final

OUT_OF_SCOPE_PROPERTY: Final = "gatehouse:out-of-scope"
RISK_TIER_PROPERTY: Final = "gatehouse:risk-tier"
OWNER_PROPERTY: Final = "gatehouse:owner"
DIGEST: Final = "gatehouse:digest"
REVISION_PROPERTY: Final = "gatehouse:revision"
REVISION_DIGEST_PROPERTY: Final = "gatehouse:revision-digest"
COMPLETE: Final = "gatehouse:complete"
REVIEWED_AT_PROPERTY: Final = "gatehouse:reviewed-at"
NEXT_REVIEW_AT_PROPERTY: Final = "gatehouse:next-review-at"
EXPORT_ONLY_PROPERTIES: Final = frozenset(
    {
        REVISION_PROPERTY,
        REVISION_DIGEST_PROPERTY,
        COMPLETE,
        REVIEWED_AT_PROPERTY,
        NEXT_REVIEW_AT_PROPERTY,
    }
)
"""Properties that describe the exported card itself and are not imported."""
