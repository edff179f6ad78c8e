"""Read a pasted list of projects: from a spreadsheet, a CSV file, a message or a terminal."""

import re
from dataclasses import replace
from typing import Final, NamedTuple

from catalog.errors import InvalidInput
from common.pasted_lists import IgnoredText, Line, find_columns, read_lines
from portal.configuration.copying.new_project import (
    NewProject,
    find_repositories,
    is_claim,
    read_project,
    split_words,
)
from portal.configuration.credentials import contains_credential

MAX_PROJECTS: Final = 25
_MAX_LINES: Final = 500
_MAX_LINE_LENGTH: Final = 1000

_LINKS: Final = (
    re.compile(r"\[(?P<text>[^\[\]]*)\]\((?P<url>[^()]*)\)"),  # Markdown
    re.compile(r"<(?P<url>[^<>|]*)\|(?P<text>[^<>]*)>"),  # Slack
)
_GIT_COMMAND: Final = re.compile(r"\b(?:git|gh repo|glab repo) clone |\((?:fetch|push)\)$")
_GH_VISIBILITY: Final = re.compile(r"(?:\t|  )(?:public|private|internal)(?:, \w+)*(?:\t|  )")
_NAME_HEADING: Final = re.compile(
    r"(?:project|service|application|component)s?(?: ?name)?|(?:app |repo |repository )?names?|slug"
)
_REPOSITORY_HEADING: Final = re.compile(
    r"(?:(?:git|github|gitlab|clone|web) ?)?(?:repo(?:s|sitory|sitories)?(?: ?url| link)?|urls?|link)"
)
_ID_HEADING: Final = re.compile(r"(?:(?:repo|repository|project|owner|namespace) ?)?id")
_SENTENCE: Final = re.compile(
    r"^(?:\$|cd|gh|hi|dear) |^(?:thanks|regards)\b|[:.!?][*_]{0,2}$", re.IGNORECASE
)
_TOTAL: Final = re.compile(r"(?:grand )?total")
_MIN_TITLE_WORDS: Final = 3
_MIN_SENTENCE_WORDS: Final = 5


class ProjectList(NamedTuple):
    """The listed projects, and the text that has no effect."""

    projects: list[NewProject]
    ignored: list[IgnoredText]


def parse_projects(text: str) -> ProjectList:
    """Read the list.

    Raises:
        InvalidInput: with a message for each invalid line.
    """
    lines = list(read_lines(text))
    if len(lines) > _MAX_LINES:
        raise InvalidInput.for_field(
            "projects", f"List 1 to {MAX_PROJECTS} projects. This list has {len(lines)} lines."
        )
    errors = [f"Line {line.number}: {error}" for line in lines if (error := _find_error(line))]
    reader = _ListReader([] if errors else list(map(_expand_links, lines)))
    for line in reader.lines:
        try:
            reader.read(line)
        except ValueError as error:
            errors.append(f"Line {line.number}: {error}")
    if not errors and not 0 < len(reader.projects) <= MAX_PROJECTS:
        errors = [f"List 1 to {MAX_PROJECTS} projects. This list has {len(reader.projects)}."]
        errors += [f"Line {row.line} was ignored: {row.reason}." for row in reader.ignored[:3]]
    if errors:
        raise InvalidInput(errors[0], fields={"projects": errors[:MAX_PROJECTS]})
    return ProjectList(list(reader.projects.values()), reader.ignored)


def _find_error(line: Line) -> str:
    if len(line.text) > _MAX_LINE_LENGTH:
        return "The line is too long. Put each project on its own line."
    # Clone URLs of Bitbucket and Azure DevOps contain a username.
    text = re.sub(r"://[\w.-]{1,24}@", "://", _expand_links(line).text)
    has_credential = any(map(contains_credential, split_words(text)))
    return "The line contains a credential. Remove it." if has_credential else ""


def _expand_links(line: Line) -> Line:
    text = line.text
    for link in _LINKS:
        text = link.sub(lambda m: m["url"] if "/" in m["text"] else f"{m['text']} {m['url']}", text)
    return Line(line.number, text)


class _ListReader:
    def __init__(self, lines: list[Line]) -> None:
        self.lines = lines
        self.projects: dict[str, NewProject] = {}
        self.ignored: list[IgnoredText] = []
        content = [line for line in lines if not line.is_comment]
        numbers = (line.number for line in content if find_repositories(line.text))
        self.first_repository = next(numbers, 0)
        self.heading = self._find_heading(content)
        self.titles = self.heading.cells
        self.name_columns = find_columns(self.titles, _NAME_HEADING)[:1]
        self.repository_columns = find_columns(self.titles, _REPOSITORY_HEADING)
        self.id_columns = find_columns(self.titles, _ID_HEADING)

    def _find_heading(self, lines: list[Line]) -> Line:
        """A single word such as "Service" is a heading only at the top, or above the repositories."""
        headings = [
            line
            for line in lines
            if (
                line.number < self.first_repository
                or (not self.first_repository and (line is lines[0] or line.cells[1:]))
            )
            and any(
                find_columns(line.cells, title) for title in (_NAME_HEADING, _REPOSITORY_HEADING)
            )
        ]
        return max(headings, key=lambda line: sum(map(bool, line.cells)), default=Line(0, ""))

    def read(self, line: Line) -> None:
        content = Line(line.number, line.text.partition(" #")[0])
        if reason := self._find_reason_to_ignore(content):
            self.ignored.append(line.ignore(reason))
            return
        cells, unused = self._select_cells(line if self.titles[1:] else content)
        project, rest = read_project(line.number, cells)
        first = self.projects.setdefault(project.slug, project)
        if first is project:
            if text := ", ".join(filter(None, rest + unused)):
                self.ignored.append(IgnoredText(line.number, text, "Not the name or repository"))
        elif replace(project, line=first.line) == first:
            self.ignored.append(line.ignore(f"Same as line {first.line}"))
        else:
            raise ValueError(f"{project.slug} is already on line {first.line}.")

    def _find_reason_to_ignore(self, line: Line) -> str:
        if line.is_comment:
            return "Comment"
        if line.number <= self.heading.number or line.text == self.heading.text:
            return "Heading"
        if find_repositories(line.text) or "=" in line.text:
            return ""
        cells = list(filter(None, line.cells))
        limit = _MIN_TITLE_WORDS if line.number < self.first_repository else _MIN_SENTENCE_WORDS
        is_long = self.first_repository and len(cells[0].split()) >= limit if cells else True
        is_row = self.titles[1:] and cells[1:]
        is_text = not is_row and (is_long or _SENTENCE.search(" ".join(cells)))
        if is_text or (self.titles[1:] and find_columns(cells[:1], _TOTAL)):
            return "Title or note. If it is a project, add its repository"
        return ""

    def _select_cells(self, line: Line) -> tuple[list[str], list[str]]:
        """Return the cells that describe the project, and the others."""
        words, cells = split_words(line.text), line.cells
        if _GIT_COMMAND.search(line.text):
            used = find_repositories(line.text) + [
                word for word in words if is_claim(word) and word[0] != "-"
            ]
        elif words and _GH_VISIBILITY.search(line.text) and find_repositories(words[0]):
            used = words[:1] + [word for word in words[-1:] if is_claim(word)]
        elif self.titles[1:] and len(cells) >= len(self.titles):
            return self._select_columns(cells)
        else:
            return cells, []
        return used, [" ".join(word for word in words if word not in used)]

    def _select_columns(self, cells: list[str]) -> tuple[list[str], list[str]]:
        candidates = self.repository_columns or range(len(cells))
        urls = find_repositories(" ".join(cells[index] for index in candidates))
        repository = [index for index in candidates if urls and urls[0] in cells[index]][:1]
        ids = [index for index in self.id_columns if repository and index > repository[0]]
        extra = [
            index for index, cell in enumerate(cells) if is_claim(cell) or index >= len(self.titles)
        ]
        used = dict.fromkeys(
            [*(self.name_columns + repository or self.repository_columns[:1]), *ids, *extra]
        )
        return [cells[index] for index in used], [
            cell for index, cell in enumerate(cells) if index not in used
        ]
