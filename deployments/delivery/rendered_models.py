"""Compare the models and prompts that rendered manifests name with the release."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Final

from catalog.models import Artifact, ArtifactVersion
from deployments.clients.api_resources import get_pod_template
from deployments.clients.configuration import format_value
from deployments.delivery.mentions import Mention, find_mentions, get_bound_locations
from deployments.delivery.plan import (
    BUILT_IN_OPTION,
    BY_ALIAS_OPTION,
    Delivery,
    is_listed,
    plan_delivery,
)
from deployments.delivery.references import (
    find_expected_models,
    list_model_artifacts,
    select_models,
)
from deployments.delivery.settings import CONTAINER_KINDS, Location, Settings, read_settings
from deployments.models import Target
from deployments.rendering import Manifest, RenderError, Rendering
from deployments.rendering.diff import is_hook
from models_registry.sync.aliases import find_moved_alias

PROBE_SUFFIX: Final = "1"
"""Added to each bound Helm value in one more render, which shows where the chart puts it."""
_CONFIGURATION_KINDS: Final = {"ConfigMap", "Secret"}


class RenderedModels:
    """The references before and after a change.

    Attributes:
        problems: why the change cannot be promoted.
    """

    def __init__(
        self,
        versions: Sequence[ArtifactVersion],
        target: Target,
        rendering: Rendering,
        written: Collection[str],
    ) -> None:
        artifacts = list_model_artifacts(target.environment)
        self._target, self._rendering = target, rendering
        self._released = {version.artifact.name for version in select_models(versions)}
        self._expected = find_expected_models(target.environment, versions) if artifacts else {}
        self._old, self._new = (
            _read_lasting(side if artifacts else ()) for side in (rendering.before, rendering.after)
        )
        self._from_values = _locate_bound_values(rendering, self._new)
        bound = get_bound_locations(target, self._from_values)
        self._before, self._after = (
            find_mentions(side, artifacts, self._expected, bound) for side in (self._old, self._new)
        )
        self.problems = [
            problem for artifact in artifacts if (problem := self._find_problem(artifact, written))
        ]
        # A binding counts only if the manifests show its effect.
        applied = {*written} - self._released | {*filter(self._is_named, self._released)}
        self.delivery: Delivery = plan_delivery(versions, target, applied, self._after)
        self.delivery.uncompared += sorted(applied & self._released)
        self.delivery.warnings += [text for row in artifacts for text in self._warn(row)]
        for name in self._expected:
            matching = self._find_matching(name)
            if self._after[name]:
                watched = {row.location for row in matching if self._can_watch(row)}
                self.delivery.locations[name] = sorted(watched)
            if matching and name in self._released:
                self.delivery.references[name] = f"{matching[0].location} = {matching[0].text}"

    def list_replacements(self, names: Collection[str]) -> list[tuple[str, str]]:
        """Return the old and new references with which the manifests change to the released versions."""
        return [
            (old.text, new.text)
            for name in self._released.intersection(names)
            for new in self._find_matching(name)
            for old in self._before[name]
        ] + [
            (self._old[location], self._new[location])
            for name in self._released.intersection(names)
            for location in self._from_values.get(name, ())
            if location in self._old
        ]

    def _find_matching(self, name: str) -> list[Mention]:
        version = self._expected.get(name)
        return [row for row in self._after[name] if version and row.version == version.version]

    def _find_others(self, name: str) -> list[Mention]:
        matching = set(self._find_matching(name))
        return [row for row in self._after[name] if row.version and row not in matching]

    def _is_named(self, name: str) -> bool:
        """A container that names another version outweighs an object that it may not read."""
        locations = [row.location for row in self._find_matching(name)]
        locations += self._from_values.get(name, ())
        if any(row.location.container for row in self._find_others(name)):
            return any(location.container for location in locations)
        return bool(locations)

    def _can_watch(self, mention: Mention) -> bool:
        """The watcher keeps only a digest of a value that is long or may be a secret."""
        text, path = self._new[mention.location], mention.location.path
        return bool(mention.location.container) and text in {mention.text, format_value(path, text)}

    def _find_problem(self, artifact: Artifact, written: Collection[str]) -> str:
        name, others = artifact.name, self._find_others(artifact.name)
        version = self._expected.get(name)
        if name in self._released and not self._is_named(name):
            if name in written:
                return (
                    f"The binding of {version} has no effect on the manifests. Check its value key "
                    "or variable in the deployment target."
                )
            if others:
                return (
                    f"The release has {version}, but in the manifests {others[0]}. Bind the "
                    f"{artifact.kind} in the deployment target, so that Gatehouse sets it."
                )
        if swap := self._find_swap(name) or self._find_redirection(artifact):
            if name in self._released:
                return (
                    f"The release has {version}, but in the manifests {swap}. Correct the values."
                )
            return (
                f"The manifests replace {version or artifact.display_name} without releasing the "
                f"replacement: {swap}. Release that version, or bind the {artifact.kind} in the "
                "deployment target."
            )
        return ""

    def _find_swap(self, name: str) -> str:
        """Describe an unreleased version that takes the place of another, also in a renamed setting."""
        earlier, by_location = self._before[name], defaultdict(set)
        for old in earlier:
            by_location[old.location].add(old.version)
        known = {old.version for old in earlier}
        is_displaced = bool(earlier or name in self._expected) and not self._is_named(name)
        for row in self._find_others(name):
            previous = by_location.get(row.location)
            if (previous or is_displaced) and row.version not in (previous or known):
                return str(row)
        return ""

    def _find_redirection(self, artifact: Artifact) -> str:
        """Describe a setting that changes from the model to something that is not a known version."""
        name = artifact.name
        earlier, is_named = self._before[name], self._is_named(name)
        is_indirect = is_listed(artifact, self._target, BUILT_IN_OPTION, BY_ALIAS_OPTION)
        approved = {row.location for other in self._expected for row in self._find_matching(other)}
        approved.update(self._from_values.get(name, ()))
        remaining = {(row.location, row.text) for row in self._after[name]}
        for old in earlier if name in self._expected else ():
            text = self._new.get(old.location)
            if text is None or (old.location, old.text) in remaining or old.location in approved:
                continue
            is_whole_value = self._old[old.location] == old.text
            if (is_whole_value or not is_named) and not (is_indirect and self._is_indirect(old)):
                return f"{old.location} no longer names {old.text}"
        return ""

    def _is_indirect(self, old: Mention) -> bool:
        """Return whether the workload may still load the model without naming its version.

        That is so if the setting now has the environment's alias, or no URI at all.
        """
        text = self._new[old.location]
        alias = find_moved_alias(self._expected[old.artifact], self._target.environment)
        return ":/" not in text or any(
            row.location == old.location and row.text.endswith(f"@{alias}")
            for row in self._after[old.artifact]
        )

    def _warn(self, artifact: Artifact) -> Iterator[str]:
        name = artifact.name
        earlier, matching = self._before[name], self._find_matching(name)
        known = {row.text for row in earlier}
        if name not in self._released:
            if added := [row for row in self._find_others(name) if row.text not in known]:
                yield f"{added[0]}, which is not in the release."
            if earlier and not self._after[name] and name in self._expected:
                yield f"The manifests no longer name the deployed {self._expected[name]}."
        elif (
            matching
            and all(
                row.location.kind in _CONFIGURATION_KINDS and row.text not in known
                for row in matching
            )
            and _list_templates(self._rendering.before) == _list_templates(self._rendering.after)
        ):
            yield (
                f"{matching[0]}, but no pod restarts, so the pods may keep the previous version. Add a "
                f"checksum of the {matching[0].location.kind} to the pod template."
            )


def _read_lasting(manifests: Sequence[Manifest]) -> Settings:
    return read_settings(item for item in manifests if not is_hook(item))


def _list_templates(manifests: Sequence[Manifest]) -> Mapping[tuple[str, str], object]:
    return {
        (item["kind"], item["metadata"].get("name")): get_pod_template(item["kind"], item)
        for item in manifests
        if item["kind"] in CONTAINER_KINDS
    }


def _locate_bound_values(rendering: Rendering, settings: Settings) -> dict[str, list[Location]]:
    """Return the settings that each bound Helm value reaches, in whatever form the chart gives it."""
    locations = {}
    for name, (reference, render) in rendering.bound_values.items():
        probe = reference + PROBE_SUFFIX
        with suppress(RenderError):  # the chart's schema may reject it
            changed = _read_lasting(render(probe))
            # A generated password differs in each render, and in more than the reference.
            locations[name] = [
                location
                for location, text in settings.items()
                if (other := changed.get(location, text)) != text
                and other.replace(PROBE_SUFFIX, "") == text.replace(PROBE_SUFFIX, "")
            ]
    return locations
