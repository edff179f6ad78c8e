"""The secrets that deployment targets and their post-deploy checks use."""

from collections.abc import Iterator, Sequence

from catalog.models import Environment, Project
from catalog.secrets.uses import SecretUse
from deployments.executors.fields import SecretField
from deployments.executors.registry import get_executors
from deployments.models import Target


def find_uses(project: Project, environments: Sequence[Environment]) -> Iterator[SecretUse]:
    """Anyone who knows a target's signing key can order deployments from its receiver."""
    secret_fields = [
        field
        for executor in get_executors().values()
        for field in executor.fields
        if isinstance(field, SecretField)
    ]
    targets = Target.objects.filter(environment__project=project, environment__in=environments)
    for target in targets.select_related("environment"):
        title = f"the target of {target.environment.name}"
        for name in {field.of(target) for field in secret_fields}:
            yield SecretUse(name, title, [target.environment])
        if trigger := target.options.get("trigger"):
            yield SecretUse(trigger.get("secret", ""), title, [target.environment])
        for check in target.options.get("checks", []):
            title = f"a post-deploy check of {target.environment.name}"
            yield SecretUse(check.get("secret", ""), title, [target.environment])
