"""Write a pipeline plan in the syntax of each CI system."""

from typing import Final

from integrations.ci_identity.pipelines.systems import (
    azure,
    buildkite,
    circleci,
    github,
    gitlab,
    jenkins,
    shell,
)
from integrations.ci_identity.pipelines.systems.base import CiSystem

CI_SYSTEMS: Final[dict[str, CiSystem]] = {
    "github": github.SYSTEM,
    "gitlab": gitlab.SYSTEM,
    "circleci": circleci.SYSTEM,
    "jenkins": jenkins.SYSTEM,
    "azure": azure.SYSTEM,
    "buildkite": buildkite.SYSTEM,
    "shell": shell.SYSTEM,
}
"""A system's key is also the kind of its OIDC issuer, if it has one."""
