"""What uses a project's secrets. An app reports its uses with ``find_uses`` in its ``secret_uses.py``."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from catalog.models import Environment, Project
from common.plugins import load_app_modules


@dataclass(frozen=True)
class SecretUse:
    """One reference to a secret by name.

    Attributes:
        title: what refers to it, without personal data.
        environments: those whose deployment target or gates rely on it. If one is protected, changing
            the secret needs a second person.
    """

    name: str
    title: str
    environments: Sequence[Environment] = ()


def find_secret_uses(
    project: Project, *, include_retired: bool = False
) -> defaultdict[str, list[SecretUse]]:
    """Return the project's references to stored secrets and files, by secret name."""
    environments = list(
        project.environments.all() if include_retired else project.environments.in_use()
    )
    uses = defaultdict(list)
    for module in load_app_modules("secret_uses"):
        for use in module.find_uses(project, environments):
            uses[use.name].append(use)
    return uses
