"""The matches that open a finding: known exploited, malware, or critical with a fix."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any

from common.text_lists import join_first
from deployments.inventory.feed_matches import FeedMatch
from deployments.inventory.running import RunningArtifact
from deployments.inventory.vulnerabilities import RunningVulnerabilities
from deployments.models import UNFINISHED
from deployments.observation.objects import MAX_LOCATION_LENGTH


@dataclass
class UrgentVulnerability:
    """A vulnerability in one source package, in all artifacts of an environment."""

    match: FeedMatch
    artifacts: dict[RunningArtifact, list[FeedMatch]] = field(default_factory=dict)
    unchecked: list[dict[str, Any]] = field(default_factory=list)
    """The facts of artifacts that were affected, and whose newer version cannot be checked."""

    @property
    def place(self) -> str:
        """The finding's location, which is unique in the environment."""
        place = f"{self.match.name} in {self.match.package_key}"
        if len(place) <= MAX_LOCATION_LENGTH:
            return place
        suffix = f"… {sha256(place.encode()).hexdigest()[:12]}"
        return place[: MAX_LOCATION_LENGTH - len(suffix)] + suffix

    @property
    def facts(self) -> dict[str, Any]:
        match = self.match
        return {
            "vulnerability": match.name,
            "identifiers": match.identifiers,
            "ecosystem": match.ecosystem,
            "package": match.source_package,
            "package_key": match.package_key,
            "severity": match.severity,
            "advisory": match.advisory,
            "known_exploited": match.is_exploited,
            "malware": match.is_malware,
            "artifacts": [
                {
                    "name": item.artifact,
                    "version": item.version,
                    "version_id": item.version_id,
                    "change_request": item.number,
                    "packages": sorted({f"{row.package} {row.version}" for row in matches}),
                    "fixed_in": _describe_fixes(matches),
                }
                for item, matches in self.artifacts.items()
            ]
            + self.unchecked,
        }

    @property
    def description(self) -> str:
        """The finding's text. It omits the approvers, because it enters the audit log."""
        artifacts = [
            f"{item.artifact} {item.version}{f' (CR-{item.number})' if item.number else ''}"
            for item in self.artifacts
        ]
        environment = next(iter(self.artifacts)).location.name
        return self.describe(f"{join_first(artifacts, 3)}, running in {environment}")

    def describe(self, place: str) -> str:
        """Name the vulnerability, the package, where it is, and the fix."""
        match, matches = self.match, [row for rows in self.artifacts.values() for row in rows]
        label = _get_label(is_malware=match.is_malware, is_exploited=match.is_exploited)
        versions = join_first(sorted({row.version for row in matches}), 3)
        advice = "Remove the package." if match.is_malware else "No fix is available."
        if fixes := _describe_fixes(matches):
            advice = f"Fixed in {fixes}."
        return (
            f"{match.name} ({label}) affects {match.source_package} {versions} in {place}. {advice}"
        )


def find_urgent(running: RunningVulnerabilities, environment_id: int) -> list[UrgentVulnerability]:
    """Return those that no VEX statement or waiver covers. Unfinished deployments do not count."""
    urgent: dict[tuple[str, str], UrgentVulnerability] = {}
    for item in running.items[environment_id]:
        for row in () if item.state in UNFINISHED else running.assessments[item]:
            match = row.finding.match if row.finding.is_from_feed else None
            if match and match.is_urgent and not (row.suppressed_by or row.is_waived):
                group = urgent.setdefault(
                    (match.name, match.package_key), UrgentVulnerability(match)
                )
                group.artifacts.setdefault(item, []).append(match)
    return [urgent[key] for key in sorted(urgent)]


def describe_origin(facts: Mapping[str, Any]) -> str:
    """Return a sentence about the vulnerability and the versions in which it was found."""
    artifacts = join_first([f"{row['name']} {row['version']}" for row in facts["artifacts"]], 3)
    label = _get_label(is_malware=facts["malware"], is_exploited=facts["known_exploited"])
    return f"{facts['vulnerability']} ({label}) was found in {facts['package']} in {artifacts}."


def describe_unconfirmed(facts: Mapping[str, Any], environment: str) -> str:
    """Return the text of a finding that has no current match and no confirmed fix."""
    versions = join_first(facts["successors"], 3) or "the version"
    return f"{describe_origin(facts)} The fix is not confirmed for {versions} in {environment}."


def _get_label(*, is_malware: bool, is_exploited: bool) -> str:
    if is_malware:
        return "malware"
    return "known exploited" if is_exploited else "critical"


def _describe_fixes(matches: Iterable[FeedMatch]) -> str:
    fixes = {
        f"{match.fixed_in} (Ubuntu Pro)" if match.needs_subscription else match.fixed_in
        for match in matches
        if match.fixed_in
    }
    return join_first(sorted(fixes), 3)
