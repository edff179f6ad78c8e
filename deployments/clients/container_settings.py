"""Read and set the variables and arguments of a pod's containers."""

from collections.abc import Mapping
from typing import Any

import orjson

Variables = Mapping[str, Mapping[str, str | None]]
"""Values by container and name. None removes a variable."""


def get_variable_path(container: str, name: str) -> str:
    """Return the path as a ``Configuration`` has it for a regular container."""
    return f"containers[{container}].env[{name}].value"


def list_containers(pod: Mapping[str, Any]) -> list[dict[str, Any]]:
    return [*(pod.get("initContainers") or []), *(pod.get("containers") or [])]


def read_container_settings(pod: Mapping[str, Any]) -> dict[str, str]:
    """Return the variables, commands and arguments by path. Of two equal names, the last one counts."""
    settings = {}
    for container in list_containers(pod):
        name = container["name"]
        for variable in container.get("env") or []:
            settings[get_variable_path(name, variable["name"])] = str(variable.get("value") or "")
        for key in ("command", "args"):
            if container.get(key):
                settings[f"containers[{name}].{key}"] = orjson.dumps(container[key]).decode()
    return settings


def set_variable(container: dict[str, Any], name: str, value: str | None) -> None:
    """Set or remove a variable. It keeps its position, because later ones can refer to it."""
    entries = container.get("env") or []
    if all(entry["name"] != name for entry in entries):
        entries = [*entries, {"name": name}]
    container["env"] = [
        {"name": name, "value": value} if entry["name"] == name else entry
        for entry in entries
        if entry["name"] != name or value is not None
    ]
    if not container["env"]:
        del container["env"]
