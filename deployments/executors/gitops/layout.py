"""What all repository layouts have in common."""

import posixpath
from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property
from typing import Any, Final

from catalog.models import ArtifactVersion
from catalog.protection.paths import is_within
from common import kubernetes_yaml
from deployments.executors.gitops import yaml_editor
from deployments.executors.gitops.git import Tree
from deployments.executors.gitops.sources import Sources
from deployments.executors.port import PermanentError
from deployments.rendering import Manifest, RenderError, Rendering, render_kustomization
from deployments.rendering.chart_values import Values

KUSTOMIZATION_FILES: Final = ("kustomization.yaml", "kustomization.yml", "Kustomization")
Files = Mapping[str, bytes]


def join_path(directory: str, name: str) -> str:
    return posixpath.normpath(posixpath.join(directory, name))


@contextmanager
def naming_errors(path: str) -> Iterator[None]:
    """Raise ``PermanentError`` with the file's name for a problem with its content."""
    try:
        yield
    except yaml_editor.YamlError as error:
        raise PermanentError(f"{path} {error}.") from error
    except (kubernetes_yaml.InvalidYaml, RenderError) as error:
        raise PermanentError(f"{path}: {error}") from error


class Layout(ABC):
    """The files of one commit in a target's format. Raises ``PermanentError`` or ``RenderError``."""

    def __init__(self, tree: Tree, sources: Sources) -> None:
        self.tree, self.sources, self.config = tree, sources, sources.config

    @abstractmethod
    def render(self, files: Files) -> list[Manifest]:
        """Return the objects that the reconciler would apply if the repository had these files."""

    @abstractmethod
    def edit(self, versions: Sequence[ArtifactVersion], values: Values | None) -> dict[str, bytes]:
        """Return the changed files. ``values`` replaces the Helm values."""

    @cached_property
    def objects(self) -> list[Manifest]:
        """The objects of the commit as it is."""
        return self.render(self.tree.files)

    def compare(self, versions: Sequence[ArtifactVersion], values: Values | None) -> Rendering:
        """Return the objects without and with the edit."""
        after = self.render({**self.tree.files, **self.edit(versions, values)})
        return Rendering(before=self.objects, after=after)

    def rewrite(self, desired: Mapping[str, list[Any]]) -> dict[str, bytes]:
        """Return the files that have to change to contain these documents."""
        edited, files = {}, self.tree.files
        for path, documents in desired.items():
            with naming_errors(path):
                edited[path] = yaml_editor.rewrite(files[path], documents)
        return {path: content for path, content in edited.items() if content != files[path]}

    def load(self, path: str) -> list[Any]:
        if path not in self.tree.files:
            raise self.missing(path)
        with naming_errors(path):
            return yaml_editor.load_documents(self.tree.files[path])

    def load_mapping(self, path: str) -> Values:
        """Return the only document of a file."""
        first, *others = self.load(path) or [{}]
        if others or not isinstance(first, dict):
            raise PermanentError(f"{path} must contain one YAML mapping.")
        return first

    def list_files(self, directory: str) -> list[str]:
        if skipped := sorted(path for path in self.tree.skipped if is_within(path, directory)):
            raise PermanentError(
                f"{skipped[0]} is a symbolic link, a submodule or too large, so it cannot be "
                "rendered. Replace it with regular files."
            )
        return sorted(path for path in self.tree.files if is_within(path, directory))

    def find_kustomization(self, directory: str) -> str:
        paths = (join_path(directory, name) for name in KUSTOMIZATION_FILES)
        return next((path for path in paths if path in self.tree.files), "")

    def build_kustomization(self, files: Files, directory: str) -> list[Manifest]:
        is_argo = self.config.reconciler == "argocd"
        return render_kustomization(files, directory, allow_parent_files=not is_argo)

    def missing(self, name: str) -> PermanentError:
        return PermanentError(
            f"Branch {self.config.branch} has no {name}. Check the target's path and format."
        )
