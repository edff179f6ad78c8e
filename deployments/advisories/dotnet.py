"""The names of the .NET runtimes. Advisories list one package per platform, called a runtime pack.

For the spellings in SBOMs, see ``runtimeFamilyFromName`` in anchore/syft.
"""

import re
from typing import Final

_FRAMEWORK: Final = r"(microsoft\.(?:netcore|aspnetcore|windowsdesktop)\.app)"
_RUNTIME_PACK: Final = re.compile(rf"{_FRAMEWORK}\.runtime\.(.+)")
# Advisories list neither the runtime of .NET Core 2, nor a distribution's build such as rhel.9-x64.
_UNLISTED_BUILD: Final = re.compile(
    rf"runtime\.[\w.-]+\.{_FRAMEWORK}|{_FRAMEWORK}\.runtime(?:\.[a-z]+\.[0-9.]+-\w+)?"
)
DEFAULT_PLATFORM: Final = "linux-x64"
"""Its advisories apply to a runtime whose name has no platform."""


def normalize_nuget_name(name: str) -> str:
    """Return the name that advisories use, in lowercase. A self-contained app adds a prefix."""
    name = name.lower().removeprefix("runtimepack.")
    match = _UNLISTED_BUILD.fullmatch(name)
    return (match[1] or match[2]) if match else name


def split_runtime_pack(name: str) -> tuple[str, str] | None:
    """Return the framework and the platform, or None for another package."""
    match = _RUNTIME_PACK.fullmatch(name.lower())
    return (match[1], match[2]) if match else None
