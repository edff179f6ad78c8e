"""Load a kubeconfig, and cover what the Python client does differently from kubectl.

The client (``kubernetes/config/kube_config.py``) reads ``tokenFile`` only once, and continues
without credentials if an exec plugin fails.
"""

from pathlib import Path
from typing import Any

import yaml

from deployments.clients.cluster import ClusterRejected
from deployments.clients.credential_plugin import CredentialPlugin


def load_kubeconfig(path: Path, context: str, configuration: Any) -> Path | None:
    """Fill in the configuration, and return the user's ``tokenFile``, which the caller has to read.

    Raises:
        ClusterRejected: the file is malformed, or its exec plugin is missing.
        ClusterUnavailable: the exec plugin failed.
    """
    from kubernetes import config  # noqa: PLC0415 -- slow to import, and `read_server` runs without it

    loaders: Any = config
    try:
        document = yaml.safe_load(path.read_text())
        entry = _find_entry(document, "context", context or document.get("current-context"))
        user, plugin = _find_entry(document, "user", entry.get("user")), None
        if (spec := user.pop("exec", None)) and not (user.get("token") or user.get("tokenFile")):
            cluster = _find_entry(document, "cluster", entry.get("cluster"))
            plugin = CredentialPlugin(spec, cluster, path)
            user.update(plugin.fetch_credentials())
        loaders.kube_config.KubeConfigLoader(
            document, active_context=context or None, config_base_path=str(path.absolute().parent)
        ).load_and_set(configuration)
    except (AttributeError, KeyError, TypeError, ValueError, yaml.YAMLError) as error:
        raise ClusterRejected(
            f"The kubeconfig {path.name} is malformed. Check it with kubectl config view."
        ) from error
    if plugin and "token" in user:
        configuration.refresh_api_key_hook = plugin
    else:
        _refresh_only_token(configuration)
    return path.parent / user["tokenFile"] if user.get("tokenFile") else None


def read_server(path: Path) -> str:
    """Return the API server of the current context. Empty unless the file is a readable kubeconfig."""
    try:
        document = yaml.safe_load(path.read_text())
        context = _find_entry(document, "context", document.get("current-context"))
        return str(_find_entry(document, "cluster", context.get("cluster")).get("server", ""))
    except OSError, AttributeError, KeyError, TypeError, ValueError, yaml.YAMLError:
        return ""


def _find_entry(document: dict[str, Any], kind: str, name: str | None) -> dict[str, Any]:
    entries = document.get(f"{kind}s") or ()
    return next((entry[kind] or {} for entry in entries if entry["name"] == name), {})


def _refresh_only_token(configuration: Any) -> None:
    """The client's hook would also restore the kubeconfig's server and CA before each request."""
    from kubernetes import client  # noqa: PLC0415 -- slow to import

    reload = configuration.refresh_api_key_hook
    if reload is None:
        return
    scratch: Any = client.Configuration()

    def refresh(current: Any) -> None:
        reload(scratch)
        current.api_key.update(scratch.api_key)

    configuration.refresh_api_key_hook = refresh
