"""What this app provides to lower layers. See ``common.hooks``."""

from models_registry.sync.hooks import VERSION_ENVIRONMENTS, EnvironmentFinder


@VERSION_ENVIRONMENTS.register
def _load_version_environments() -> EnvironmentFinder:
    from deployments.runner.model_checks import find_deployed_versions

    return find_deployed_versions
