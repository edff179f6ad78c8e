"""Maps license names and Python classifiers to SPDX identifiers, by comparing their significant words."""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Final

_GNU_VERSIONS: Final = {
    "AGPL": ("1.0", "3.0"),
    "GFDL": ("1.1", "1.2", "1.3"),
    "GPL": ("1.0", "2.0", "3.0"),
    "LGPL": ("2.0", "2.1", "3.0"),
}
# Other identifiers without a version are not matched: "Intel License" need not be SPDX's `Intel`.
_UNVERSIONED_IDS: Final = frozenset(
    {"HPND", "ISC", "MirOS", "MIT", "MIT-CMU", "PostgreSQL", "Sleepycat", "Unlicense", "Zlib"}
)
_ALIASES: Final = {
    "Apache": ("Apache-2.0",),
    "Artistic": ("Artistic-1.0", "Artistic-1.0-Perl", "Artistic-2.0"),
    "BSD": ("BSD-2-Clause", "BSD-3-Clause"),
    "CC0 1.0 Universal Public Domain Dedication": ("CC0-1.0",),
    "Expat": ("MIT",),
    "ISC (ISCL)": ("ISC",),
    "LGPL 2": ("LGPL-2.0-only", "LGPL-2.1-only"),
    "LGPL 2+": ("LGPL-2.0-or-later", "LGPL-2.1-or-later"),
    "MIT No Attribution (MIT-0)": ("MIT-0",),
    "Modified BSD": ("BSD-3-Clause",),
    "New BSD": ("BSD-3-Clause",),
    "PSF": ("PSF-2.0",),
    "Simplified BSD": ("BSD-2-Clause",),
    "SSPL": ("SSPL-1.0",),
    "Zero-Clause BSD (0BSD)": ("0BSD",),
    "zlib/libpng": ("Zlib",),
    "Zope Public": ("ZPL-2.0", "ZPL-2.1"),
    **{
        name: tuple(f"{name}-{number}-{end}" for number in numbers for end in ("only", "or-later"))
        for name, numbers in _GNU_VERSIONS.items()
    },
}
_ABBREVIATIONS: Final = {
    "agpl": "affero (?:gnu )?(?:general public|gpl)",
    "lgpl": "(?:library or )?(?:lesser|library) (?:general public|gpl)",
    "gpl": "general public",
    "bsl": "boost",
    "busl": "business source",
    "cddl": "common development and distribution",
    "epl": "eclipse public",
    "eupl": "european union public",
    "gfdl": "free documentation|fdl",
    "hpnd": "historical permission notice and disclaimer",
    "mpl": "mozilla public",
    "ofl": "sil open font",
    "osl": "open software",
    "psf": "python software foundation|psfl",
    "sspl": "server side public",
    "later": "or (?:any )?later",
}
_PHRASE: Final = re.compile(
    "|".join(rf"\b(?P<{word}>{phrase})\b" for word, phrase in _ABBREVIATIONS.items())
)
_FILLER_WORDS: Final = frozenset(
    {
        "approved", "gnu", "licence", "license", "licenseref", "only", "osi", "software", "the", "v",
        "version",
    }
)  # fmt: skip
_WORD: Final = re.compile(r"[a-z]+?(?=v[0-9])|[a-z]+|[0-9]+(?:\.[0-9]+)*")
# Package metadata may contain the whole license. Its heading ends with the date.
_GNU_HEADING: Final = re.compile(
    r"(?:licenseref )?gnu [a-z ]+ version [0-9.]+(?= (?:[0-9]+ )?(?:february|june|november) )"
)
_MAX_NAME_LENGTH: Final = 200


def build_name_key(name: str) -> frozenset[str]:
    """Return the words that identify a license: `{"gpl", "3"}` for "GNU General Public License v3"."""
    text = " ".join(_WORD.findall(name[:_MAX_NAME_LENGTH].lower().replace("+", " later ")))
    if heading := _GNU_HEADING.match(text):
        text = heading[0]
    words = _PHRASE.sub(lambda match: str(match.lastgroup), text).split()
    return frozenset(word.removesuffix(".0") for word in words) - _FILLER_WORDS


def build_name_index(spdx_ids: Iterable[str]) -> Mapping[frozenset[str], tuple[str, ...]]:
    """Return the identifiers that each key can mean."""
    index: dict[frozenset[str], tuple[str, ...]] = defaultdict(tuple)
    for name in sorted(spdx_ids):
        if name in _UNVERSIONED_IDS or any(map(str.isdigit, name)):
            index[build_name_key(name)] += (name,)
    return {**index, **{build_name_key(name): ids for name, ids in _ALIASES.items()}}
