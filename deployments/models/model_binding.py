"""The binding of a model or prompt to a container's variable."""

from dataclasses import dataclass
from typing import ClassVar

from django.db import models


class ReferenceForm(models.TextChoices):
    """The form in which a setting names a version."""

    REGISTRY = "registry", "Registry URI"
    STORAGE = "storage", "Storage URI"
    VERSION = "version", "Version number"


@dataclass(frozen=True, kw_only=True)
class ModelBinding:
    """An entry of ``Target.model_bindings``. Its ID comes from the sequence of ``WorkloadBinding``."""

    SETTINGS: ClassVar = ("workload", "workload_kind", "container", "env_var", "reference")

    pk: int
    artifact_name: str
    workload_kind: str
    workload: str
    container: str
    env_var: str
    reference: str

    @property
    def place(self) -> str:
        """The workload, container and variable as display text."""
        return f"{self.workload}/{self.container}/{self.env_var}"

    @property
    def reference_label(self) -> str:
        return ReferenceForm(self.reference).label
