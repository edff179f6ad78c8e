"""The models and prompts that the workloads of a watched namespace name."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

import orjson

from catalog.models import ArtifactVersion
from deployments.clients.configuration import HIDDEN_PREFIX, Configuration, FieldValue, format_value
from deployments.clients.container_settings import read_container_settings
from deployments.clients.watching import CONFIG_MAP_KIND
from deployments.delivery.mentions import Mention, find_mentions, get_bound_locations
from deployments.delivery.plan import Delivery
from deployments.delivery.references import (
    build_reference,
    resolve_alias,
    select_models,
)
from deployments.delivery.settings import Location
from deployments.executors.live_models import find_foreign_workloads
from deployments.models import DeploymentStep, ReferenceForm, Target
from deployments.observation.cache import NamespaceObservation
from deployments.observation.objects import ObservedImage
from deployments.target_errors import PermanentError
from releases.contents.deployed_versions import DeployedVersion
from releases.models import ChangeRequest
from releases.state_history.reader import (
    find_deployed_models,
    find_last_success,
    find_retired_versions,
)


@dataclass(frozen=True, kw_only=True)
class ObservedModel:
    """A setting that has to name a deployed version, and what it names.

    Attributes:
        text: the reference. Empty if the value is not one of this model, and so may be a secret.
        version: the label of the named version, if any.
        digest: empty if that version is unknown.
        by: the field manager that wrote the setting last.
    """

    location: Location
    deployed: DeployedVersion
    text: str
    version: str
    digest: str
    by: str
    is_retired: bool = False

    @property
    def is_approved(self) -> bool:
        return not self.is_retired and self.version == self.deployed.version.version

    def as_image(self) -> ObservedImage:
        """Return its entry in a snapshot."""
        kind, name, _ = self.location
        return ObservedImage(
            kind, name, self.location.setting, self.text or "unknown model", self.digest
        )


def load_watched_locations(target: Target) -> dict[str, list[Location]]:
    """Return the bound variables, and the settings in which the last deployment's manifests had a model."""
    state = find_last_success(target.environment_id)
    steps = DeploymentStep.objects.filter(deployment=state.deployment_id) if state else ()
    return get_bound_locations(target, Delivery.from_steps(steps).locations)


def observe_models(target: Target, observation: NamespaceObservation) -> list[ObservedModel]:
    """Compare the workloads with the deployed models and prompts, and find those that name a retired one."""
    retired = [
        row for row in find_retired_versions(target.environment_id) if select_models([row.version])
    ]
    deployed = {
        row.version.artifact.name: row
        for row in (*retired, *find_deployed_models(target.environment_id))
    }
    if not deployed:
        return []
    expected = {name: row.version for name, row in deployed.items()}
    fields, bound = _read_fields(target, observation), load_watched_locations(target)
    settings = {location: field.value for location, field in fields.items()}
    for name in bound.keys() & expected.keys():
        for location in settings.keys() & set(bound[name]):
            settings[location] = _reveal(location, settings[location], expected[name])
    artifacts = [row.artifact for row in expected.values()]
    mentions = find_mentions(settings, artifacts, expected, bound)
    known = ArtifactVersion.objects.filter(
        artifact__in=artifacts,
        version__in={row.version for rows in mentions.values() for row in rows},
    ).values_list("artifact__name", "version", "digest")
    digests = {(name, label): digest for name, label, digest in known}
    existing = {(workload.kind, workload.name) for workload in observation.workloads}
    return [
        ObservedModel(
            location=row.location,
            deployed=deployed[name],
            text=row.text,
            version=row.version,
            digest=digests.get((name, row.version), ""),
            by=fields.get(row.location, FieldValue("")).by,
            is_retired=deployed[name] in retired,
        )
        for name, version in expected.items()
        for row in _select(version, mentions[name], bound.get(name, ()))
        if row.location[:2] in existing or row.location.kind == CONFIG_MAP_KIND
        if row.text or deployed[name] not in retired
        if not _is_imported_alias(row, deployed[name])
    ]


def _is_imported_alias(mention: Mention, deployed: DeployedVersion) -> bool:
    """An alias that an import approved is no drift while it stays, but it shows no version either."""
    if not mention.alias:
        return False
    entry = {"artifact": mention.artifact, "aliases": [mention.alias]}
    imports = ChangeRequest.objects.filter(pk=deployed.number, imported__models__contains=[entry])
    version = deployed.version
    return imports.exists() and resolve_alias(version.artifact, mention.alias) == version.version


def _select(
    version: ArtifactVersion, mentions: Sequence[Mention], bound: Sequence[Location]
) -> Iterator[Mention]:
    """Yield what each bound setting names or, without any, the version that each object names.

    An object that names the deployed version may also name another, such as a challenger.
    """
    preferred = sorted(mentions, key=lambda row: row.version == version.version)
    if bound:
        by_location = {row.location: row for row in preferred}
        for location in bound:
            yield by_location.get(location) or Mention(version.artifact.name, location, "")
    else:
        yield from {row.location[:2]: row for row in preferred if row.version}.values()


def _reveal(location: Location, value: str, version: ArtifactVersion) -> str:
    """Recognize the version in a variable such as TOKENIZER_URI, of which only a digest is kept."""
    for form in ReferenceForm if value.startswith(HIDDEN_PREFIX) else ():
        with suppress(PermanentError):
            if format_value(location.path, reference := build_reference(version, form)) == value:
                return reference
    return value


def _read_fields(
    target: Target, observation: NamespaceObservation
) -> Mapping[Location, FieldValue]:
    fields, foreign = {}, find_foreign_workloads(target)
    for workload in observation.workloads:
        if workload.configuration is None or (workload.kind, workload.name) in foreign:
            continue
        for path, field in _unpack_containers(workload.configuration):
            if (location := Location(workload.kind, workload.name, path)).container:
                fields[location] = field
        for name in workload.config_maps:
            data = observation.config_maps[name].unpack()
            fields |= {Location(CONFIG_MAP_KIND, name, path): field for path, field in data.items()}
    return fields


def _unpack_containers(configuration: Configuration) -> Iterator[tuple[str, FieldValue]]:
    for stored, field in configuration.unpack().items():
        path = stored.replace("initContainers[", "containers[", 1)
        if not path.endswith("].env"):
            yield path, field
            continue
        with suppress(ValueError):  # variables with a repeated name are stored as one value
            name = path.removeprefix("containers[").removesuffix("].env")
            pod = {"containers": [{"name": name, "env": orjson.loads(field.value)}]}
            for own, text in read_container_settings(pod).items():
                yield own, field._replace(value=text)
