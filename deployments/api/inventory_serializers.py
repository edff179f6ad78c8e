"""The schema of the inventory response."""

from typing import Any

from rest_framework import serializers


def _strings(help_text: str) -> serializers.ListField:
    return serializers.ListField(child=serializers.CharField(), help_text=help_text)


class InventoryArtifactSerializer(serializers.Serializer[Any]):
    """An artifact version in an environment."""

    project = serializers.CharField()
    environment = serializers.CharField()
    tier = serializers.CharField()
    artifact = serializers.CharField(help_text="Empty for a workload without a binding.")
    version = serializers.CharField()
    artifact_version = serializers.IntegerField(allow_null=True)
    digest = serializers.CharField()
    change_request = serializers.IntegerField(
        allow_null=True, help_text="Null if it runs without having been deployed."
    )
    scanned_at = serializers.DateTimeField(
        allow_null=True, help_text="When the newest vulnerability scan was uploaded."
    )
    sbom_at = serializers.DateTimeField(allow_null=True)


class InventoryUnknownSerializer(InventoryArtifactSerializer):
    """An artifact for which the reports or the live state give no certain answer."""

    reason = serializers.CharField()
    codes = _strings(
        "`no_sbom`, `no_scan`, `not_indexed`, `incomplete`, `inconclusive`, `expired`, `drift`, "
        "`live_state_unknown` or `deployment_state_unknown`. With advisory feeds, also `feed_pending`, "
        "`feed_stale`, `no_advisory`, `unsupported_ecosystem`, `unsupported_release`, "
        "`no_source_packages` or `uncertain_version`."
    )


class InventoryVulnerabilitySerializer(serializers.Serializer[Any]):
    """A vulnerability in a package version."""

    id = serializers.CharField()
    severity = serializers.CharField()
    fixed_in = serializers.CharField()
    known_exploited = serializers.BooleanField()
    suppressed_by = serializers.CharField(help_text="`vex`, `scanner` or empty.")
    in_scan = serializers.BooleanField(help_text="Whether an uploaded report lists it.")
    advisory = serializers.CharField(help_text="The ID of the matching OSV record, if any.")
    advisory_url = serializers.CharField()
    malware = serializers.BooleanField()
    needs_subscription = serializers.BooleanField(help_text="The fix is only in Ubuntu Pro.")
    accepted_until = serializers.DateTimeField(
        allow_null=True, help_text="When the project's acceptance of the risk expires."
    )


class InventoryPackageSerializer(serializers.Serializer[Any]):
    """A matching package version."""

    name = serializers.CharField()
    ecosystem = serializers.CharField(help_text="The package URL type, if known.")
    version = serializers.CharField()
    uncertain = serializers.BooleanField(help_text="The version cannot be compared with the range.")
    distribution = serializers.CharField(help_text="Such as `debian-12`, if the report states it.")
    matched_as = serializers.CharField(
        help_text="The name and version that matched, such as the source package's, if they differ."
    )
    vulnerabilities = InventoryVulnerabilitySerializer(many=True)


class InventoryStatementSerializer(serializers.Serializer[Any]):
    """A VEX statement about one of the findings."""

    vulnerability = serializers.CharField()
    status = serializers.CharField()
    justification = serializers.CharField()
    author = serializers.CharField()
    said_at = serializers.CharField()


class InventoryWaiverSerializer(serializers.Serializer[Any]):
    """A waiver that accepted one of the findings."""

    id = serializers.IntegerField()
    gate = serializers.CharField()
    state = serializers.CharField(help_text="`active`, `expired` or `revoked`.")
    reason = serializers.CharField()
    waived_by = serializers.CharField()
    expires_at = serializers.DateTimeField()


class InventoryReportSerializer(serializers.Serializer[Any]):
    """A current SBOM, scan or VEX report."""

    id = serializers.IntegerField()
    kind = serializers.CharField()
    name = serializers.CharField()
    added_at = serializers.DateTimeField()


class InventoryMatchSerializer(InventoryArtifactSerializer):
    """An artifact that contains the vulnerability or package."""

    since = serializers.DateTimeField(
        help_text="Since when this digest has run in the environment."
    )
    release = serializers.CharField(allow_null=True)
    approved_by = _strings("The names of the change request's approvers.")
    severity = serializers.CharField(allow_null=True)
    suppressed = serializers.BooleanField(help_text="Whether all of its findings are suppressed.")
    quarantined = serializers.BooleanField()
    uncertain = _strings("The reasons why this may not be a match.")
    packages = InventoryPackageSerializer(many=True)
    vex = InventoryStatementSerializer(many=True)
    waivers = InventoryWaiverSerializer(many=True)
    reports = InventoryReportSerializer(many=True)


class InventoryOtherVersionSerializer(serializers.Serializer[Any]):
    """A running version that is outside the range."""

    name = serializers.CharField()
    version = serializers.CharField()
    environments = serializers.IntegerField()


class InventorySerializer(serializers.Serializer[Any]):
    """Every running artifact is in `results`, `unknown` or `not_found`. The counts cover all pages."""

    next = serializers.URLField(allow_null=True)
    previous = serializers.URLField(allow_null=True)
    read_as = _strings("How the query was read: one entry for each ID or package.")
    incomplete = serializers.BooleanField(
        help_text="Whether reports are being indexed after an upgrade, so that matches may be missing."
    )
    exploited_unknown = serializers.BooleanField(
        help_text="Whether the KEV feed is off or not current. `known_exploited: false` then means unknown."
    )
    other_versions = InventoryOtherVersionSerializer(
        many=True, help_text="For packages that run, but in no matching version."
    )
    similar_packages = _strings("Running packages with similar names, if no name matched.")
    aliases = _strings("The vulnerability IDs that were searched.")
    count = serializers.IntegerField()
    unknown_count = serializers.IntegerField()
    not_found_count = serializers.IntegerField()
    results = InventoryMatchSerializer(many=True)
    unknown = InventoryUnknownSerializer(many=True)
    not_found = InventoryArtifactSerializer(many=True, help_text="Oldest report first.")
