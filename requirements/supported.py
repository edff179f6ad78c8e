"""Exit with status 0 if this Python can install the lock files, which allow only wheels."""

import importlib.util
import platform
import sys
import sysconfig

VERSION = (3, 14)
"""As in .python-version. cel-expr-python has no build for 3.15 yet, and orjson no wheel."""
OLDEST_GLIBC = (2, 28)


def is_supported() -> bool:
    """Return whether every locked package has a wheel for this interpreter and platform."""
    if sys.version_info[:2] != VERSION or sys.implementation.name != "cpython":
        return False
    if sysconfig.get_config_var("Py_GIL_DISABLED") or not importlib.util.find_spec("ensurepip"):
        return False
    if platform.system() == "Darwin":
        return platform.machine() == "arm64"
    library, version = platform.libc_ver()
    return (
        platform.machine() in {"x86_64", "aarch64"}
        and library == "glibc"
        and tuple(map(int, version.split(".")[:2])) >= OLDEST_GLIBC
    )


if __name__ == "__main__":
    sys.exit(not is_supported())
