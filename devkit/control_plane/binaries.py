"""Locate the Kubernetes and etcd binaries."""

import os
import shutil
from collections.abc import Mapping
from pathlib import Path
from typing import Final

ETCD: Final = "etcd"
API_SERVER: Final = "kube-apiserver"
CONTROLLER_MANAGER: Final = "kube-controller-manager"
SCHEDULER: Final = "kube-scheduler"
_BINARIES: Final = (ETCD, API_SERVER, CONTROLLER_MANAGER, SCHEDULER)

BIN_DIR_VARIABLE: Final = "KUBERNETES_BIN"
"""Environment variable that names the directory of the binaries. PATH is searched if it is unset."""


class MissingBinariesError(Exception):
    """A binary is not installed. The message names it and explains how to install it."""


def find_binaries(environment: Mapping[str, str] = os.environ) -> dict[str, Path]:
    """Return the path of each binary by name, or raise MissingBinariesError."""
    search_path = environment.get(BIN_DIR_VARIABLE) or environment.get("PATH", "")
    paths = {name: shutil.which(name, path=search_path) for name in _BINARIES}
    if missing := [name for name, path in paths.items() if path is None]:
        search_path = BIN_DIR_VARIABLE if environment.get(BIN_DIR_VARIABLE) else "PATH"
        raise MissingBinariesError(
            f"{', '.join(missing)} not found in {search_path}. Install the binaries from "
            "conda-forge (micromamba create -p DIR -c conda-forge kubernetes-server etcd) or "
            f"download the server binaries of a Kubernetes release. Then set {BIN_DIR_VARIABLE} to their "
            "directory (DIR/bin)."
        )
    return {name: Path(path) for name, path in paths.items() if path}
