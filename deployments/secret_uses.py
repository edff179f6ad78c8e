"""The secrets that deployment targets and their post-deploy checks use."""

from collections.abc import Iterator, Sequence

from catalog.models import Environment, Project
from catalog.secrets.uses import SecretUse
from deployments.models import Target


def find_uses(project: Project, environments: Sequence[Environment]) -> Iterator[SecretUse]:
    """Anyone who knows a target's signing key can order deployments from its receiver."""
    targets = Target.objects.filter(environment__project=project, environment__in=environments)
    for target in targets.select_related("environment"):
        title = f"the target of {target.environment.name}"
        yield SecretUse(target.webhook_secret, title, [target.environment])
        yield SecretUse(target.options.get("git_secret", ""), title, [target.environment])
        yield SecretUse(target.options.get("aws_secret", ""), title, [target.environment])
        if trigger := target.options.get("trigger"):
            yield SecretUse(trigger["secret"], title, [target.environment])
        for check in target.options.get("checks", []):
            title = f"a post-deploy check of {target.environment.name}"
            yield SecretUse(check.get("secret", ""), title, [target.environment])
