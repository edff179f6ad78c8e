"""Split text from a spreadsheet, an email, a chat or a terminal into lines and cells."""

import html
import re
import unicodedata
from collections.abc import Iterator
from typing import Final, NamedTuple

_LIST_MARKER: Final = re.compile(
    r"^(?:> ?)*(?:[\u2022\u25e6\u25aa\u00b7\u30fb]\s*|(?:[-*+]|\d+[.)]) +(?:\[[ x]\] +)?)?"
)
_PUNCTUATION: Final = str.maketrans("\u3001\u060c\u2018\u2019\u201c\u201d\u201e", ',,\'\'"""')
_COMMENT: Final = re.compile(r"#(?![,;\t]| *\|)|//|sep=.$|```\w*$")
_QUOTED_OR_SEPARATOR: Final = re.compile(r'"[^"]*"|<[^<>]*>|([\t,;|])')
_FORMATTING: Final = re.compile(r"\x1b\[[\d;]*m|</?(?:b|i|em|strong|code|span)>")
_ENTITY: Final = re.compile(r"&(?:nbsp|amp|lt|gt|quot|#39);")
# A quoted cell beside other cells may contain line breaks.
_ROW: Final = re.compile(
    r'(?:^"[^"]*"(?=[\t,;])|(?<=[\t,;])"[^"]*"(?![^\t,;\n])|.)*\n', re.MULTILINE
)


class IgnoredText(NamedTuple):
    """A line, or a part of one, that has no effect."""

    line: int
    text: str
    reason: str


class Line(NamedTuple):
    """A line without its list marker and invisible characters."""

    number: int
    text: str

    @property
    def is_comment(self) -> bool:
        return bool(_COMMENT.match(self.text))

    @property
    def cells(self) -> list[str]:
        """The cells, including empty ones. A line has one kind of separator, and commas come last."""
        separators = [match for match in _QUOTED_OR_SEPARATOR.finditer(self.text) if match[1]]
        kind = min((match[1] for match in separators), key="\t|;,".index, default="")
        separators = [match for match in separators if match[1] == kind]
        ends = [*(match.start() for match in separators), len(self.text)]
        starts = [0, *(match.end() for match in separators)]
        return [self.text[start:end].strip(' "`') for start, end in zip(starts, ends, strict=True)]

    def ignore(self, reason: str) -> IgnoredText:
        return IgnoredText(self.number, self.text, reason)


def read_lines(text: str) -> Iterator[Line]:
    """Yield the lines that have a letter or a digit."""
    text = _ENTITY.sub(lambda match: html.unescape(match[0]), _FORMATTING.sub("", text))
    visible = "".join(char for char in text if unicodedata.category(char) != "Cf")
    normalized = unicodedata.normalize("NFKC", visible).translate(_PUNCTUATION)
    number = 1
    for row in _ROW.findall("\n".join(normalized.splitlines()) + "\n"):
        content = _LIST_MARKER.sub("", row.replace("\n", " ").strip(" "))
        if any(map(str.isalnum, content)):
            yield Line(number, content)
        number += row.count("\n")


def find_columns(cells: list[str], heading: re.Pattern[str]) -> list[int]:
    """Return the indexes of the cells that match, ignoring case and punctuation."""
    titles = (" ".join(re.findall(r"[^\W_]+", cell.lower())) for cell in cells)
    return [index for index, title in enumerate(titles) if heading.fullmatch(title)]
