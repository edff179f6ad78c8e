"""What this app provides to lower layers. See ``common.hooks``."""

from collections.abc import Callable

from django.db.models import Exists

from catalog.derived.maintenance import DERIVED_TABLES
from catalog.models import Environment
from catalog.protection.overlaps import DESTINATION_SOURCE, DestinationSource
from models_registry.display.sections import VERSION_SECTIONS, SectionProvider
from models_registry.hooks import (
    VERSION_ENVIRONMENTS,
    VERSIONS_IN_USE,
    EnvironmentFinder,
    VersionFinder,
)
from releases.contents.own_commits import RECORDED_COMMITS, RecordedCommitFinder
from releases.context.exposure import RELEASE_VULNERABILITIES, VulnerabilityFinder
from releases.hooks import (
    RECORD_HISTORY,
    STATEMENT_TARGET,
    TARGET_NOT_APPLIED,
    TARGET_OBSTACLES,
    TARGET_PINS_IMAGES,
    TARGET_TAKES_VALUES,
    WAS_VERIFIED,
    NotAppliedFinder,
    ObstacleFinder,
    TargetDescriber,
)

DERIVED_TABLES.append("deployments.inventory.table:INVENTORY")


@STATEMENT_TARGET.register
def _load_statement_target() -> TargetDescriber:
    from deployments.targets.approval_statement import get_statement_target

    return get_statement_target


@TARGET_OBSTACLES.register
def _load_target_obstacles() -> ObstacleFinder:
    from deployments.targets.obstacles import find_target_obstacles

    return find_target_obstacles


@TARGET_NOT_APPLIED.register
def _load_not_applied() -> NotAppliedFinder:
    from deployments.targets.obstacles import forecast_not_applied

    return forecast_not_applied


@RELEASE_VULNERABILITIES.register
def _load_release_vulnerabilities() -> VulnerabilityFinder:
    from deployments.inventory import release_vulnerabilities

    return release_vulnerabilities


@TARGET_PINS_IMAGES.register
def _load_pins_images() -> Callable[[int], bool]:
    from deployments.targets.approval_statement import pins_images

    return pins_images


@TARGET_TAKES_VALUES.register
def _load_takes_values() -> Callable[[Environment], bool]:
    from deployments.targets.approval_statement import takes_values

    return takes_values


@WAS_VERIFIED.register
def _load_was_verified() -> Callable[[], Exists]:
    from deployments.live_state.verification import was_verified

    return was_verified


@RECORDED_COMMITS.register
def _load_recorded_commits() -> RecordedCommitFinder:
    from deployments.live_state.recorded_commits import find_recorded_commits

    return find_recorded_commits


@RECORD_HISTORY.register
def _load_record_history() -> Callable[[int], None]:
    from deployments.lifecycle.state_history import record_history

    return record_history


@VERSION_ENVIRONMENTS.register
def _load_version_environments() -> EnvironmentFinder:
    from deployments.runner.model_checks import find_deployed_versions

    return find_deployed_versions


@VERSIONS_IN_USE.register
def _load_versions_in_use() -> VersionFinder:
    from deployments.runner.model_checks import find_versions_in_use

    return find_versions_in_use


@DESTINATION_SOURCE.register
def _load_destination_source() -> DestinationSource:
    from deployments.protection import overlaps

    return overlaps


@VERSION_SECTIONS["lineage"].register
def _load_lineage_section() -> SectionProvider:
    from deployments.lineage.section import lineage_section

    return lineage_section
