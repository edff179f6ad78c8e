"""Reads the platform of an image scan from the properties that scanners add to SARIF."""

from collections.abc import Sequence

from report_formats.facts.platforms import Platform, build_digest_markers, infer_platform
from report_formats.parsing.json_values import get_text, get_text_list
from report_formats.readers.sarif.findings import (
    SarifObject,
    as_object,
    as_objects,
    get_tool_driver,
)


def read_platform(runs: Sequence[SarifObject]) -> Platform:
    """Trivy states the image ID. Grype states only the package URLs of its findings."""
    image_ids = (get_text(run, "properties", "imageID") for run in runs)
    return build_digest_markers("image", image_ids) or infer_platform(
        purl
        for run in runs
        for rule in as_objects(get_tool_driver(run).get("rules"))
        for purl in get_text_list(as_object(rule.get("properties")).get("purls"))
    )
