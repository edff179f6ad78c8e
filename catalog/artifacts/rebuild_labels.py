"""The labels of rebuilds: ``1.4.2+rebuild.1``, or ``1.4.2+linux.rebuild.1`` after a plus sign.

The suffix is build metadata in SemVer and a local version in PEP 440, so it is never a pre-release.
"""

import re
from typing import Final, NamedTuple

from django.db.models import Q

_REBUILD: Final = re.compile(r"(?:([^+]+)\+|([^+]*\+.*)\.)rebuild\.([1-9][0-9]*)")


class BuildLabel(NamedTuple):
    """The label that was built, and the number of the rebuild; 0 for the first build."""

    base: str
    number: int

    def __str__(self) -> str:
        return f"{_get_prefix(self.base)}{self.number}" if self.number else self.base


def parse_build_label(label: str) -> BuildLabel:
    match = _REBUILD.fullmatch(label)
    return BuildLabel(match[1] or match[2], int(match[3])) if match else BuildLabel(label, 0)


def is_build_of(base: str) -> Q:
    """Return a filter for the artifact versions or releases with this label or a derived one."""
    prefix = _get_prefix(base)
    pattern = f"^{re.escape(prefix)}[1-9][0-9]*$"
    return Q(version=base) | Q(version__startswith=prefix, version__regex=pattern)


def _get_prefix(base: str) -> str:
    return f"{base}{'.' if '+' in base else '+'}rebuild."
