"""Follow docs/getting-started.md step by step, against the demo that `make run` starts.

The test reads its steps from the page:

- An `sh` block runs in one shell. A `text` block lists lines of its output; `…` matches any text.
- "Open <URL>", "enter `value` in **Field**" and "select **Label**" drive the browser.
- Any other bold text must be visible.
- With UPDATE_SCREENSHOTS=1, an image is replaced with a screenshot of the current page.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from devkit.launcher.launcher import reset
from devkit.launcher.layout import ROOT, InstallationPaths
from devkit.launcher.ports import free_port
from tests.support.wait import wait_for

DOCS = ROOT / "docs"
TUTORIAL = DOCS / "getting-started.md"
STEP = re.compile(
    r"```sh\n(?P<run>.*?)```"
    r"|```text\n(?P<expect_output>.*?)```"
    r"|Open <(?P<open>[^>]+)>"
    r"|[Ee]nter (?P<enter>`[^`]+` in \*\*.+?)\*\*"
    r"|[Ss]elect \*\*(?P<select>.+?)\*\*"
    r"|\*\*(?P<expect_text>.+?)\*\*"
    r"|!\[[^]]+\]\((?P<screenshot>[^)]+)\)",
    re.DOTALL,
)
FINISHED = "-- block finished --"


class Reader:
    """A reader with a browser and two terminals. The methods are named after the groups of STEP."""

    def __init__(self, page: Page, directory: Path, port: int) -> None:
        self.page = page
        self.directory = directory
        self.layout = InstallationPaths(directory / ".gatehouse")
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(directory),
            "TMPDIR": str(directory),
            "LANG": "C.UTF-8",
            "NO_PROXY": "localhost,127.0.0.1",
            "GATEHOUSE_HOME": str(self.layout.home),
            "PORT": str(port),
            # With another Python version, make would recreate the .venv that runs the tests.
            "PYTHON": sys.executable,
            "MLFLOW_PYTHON": str(directory / "not-installed"),
        }
        self.terminals: dict[str, subprocess.Popen] = {}
        self.output = ""

    def run(self, commands: str) -> None:
        is_server = commands == "make run\n"
        name, marker = ("server", "Press Ctrl-C") if is_server else ("client", FINISHED)
        log = self.directory / f"{name}.log"
        terminal = self.terminals.get(name) or self._open_terminal(name, log)
        start = len(log.read_text())
        terminal.stdin.write(f"{commands}echo '{FINISHED}'\n")
        terminal.stdin.flush()
        wait_for(lambda: marker in log.read_text()[start:] or terminal.poll() is not None, 600)
        self.output = log.read_text()[start:]
        assert marker in self.output, f"{commands}\n{self.output}"

    def _open_terminal(self, name: str, log: Path) -> subprocess.Popen:
        with log.open("wb") as out:
            terminal = self.terminals[name] = subprocess.Popen(
                ["sh", "-e"], stdin=subprocess.PIPE, stdout=out, stderr=out, text=True,
                cwd=self.directory, env=self.environment,
            )  # fmt: skip
        # Use the checkout's Makefile, without reinstalling the packages that pytest is using.
        terminal.stdin.write(f'make() {{ command make -C "{ROOT}" --assume-old=base "$@"; }}\n')
        return terminal

    def expect_output(self, lines: str) -> None:
        for line in lines.splitlines():
            assert re.search(".*".join(map(re.escape, line.split("…"))), self.output), self.output

    def open(self, url: str) -> None:
        self.page.goto(url)

    def enter(self, step: str) -> None:
        value, label = step.removeprefix("`").split("` in **")
        fields = self.page.locator("main").get_by_label(label)
        fields.and_(self.page.locator("input:visible, textarea:visible")).first.fill(value)

    def select(self, label: str) -> None:
        name = re.compile(rf"^\s*{re.escape(label)}(?!\w)")
        link, button = (self.page.get_by_role(role, name=name) for role in ("link", "button"))
        link.or_(button).first.click()
        self.page.wait_for_load_state()
        expect(self.page.locator("form.htmx-request")).to_have_count(0, timeout=90_000)

    def expect_text(self, text: str) -> None:
        matches = self.page.get_by_text(re.compile(rf"^\s*{re.escape(text)}(?!\w)"))
        expect(matches.filter(visible=True).first).to_be_visible(timeout=90_000)

    def screenshot(self, path: str) -> None:
        if os.environ.get("UPDATE_SCREENSHOTS"):
            self.page.screenshot(path=DOCS / path)

    def close(self) -> None:
        reset(self.layout)
        for terminal in self.terminals.values():
            terminal.communicate(timeout=60)


@pytest.fixture
def port():
    return free_port()


@pytest.fixture
def directory():
    """A short path: `tmp_path` is too long for the launcher's Unix sockets under pytest-xdist."""
    with tempfile.TemporaryDirectory(prefix="gh-") as path:
        yield Path(path)


@pytest.fixture
def reader(browser, directory, port):
    context = browser.new_context(
        viewport={"width": 1440, "height": 900},
        color_scheme="light",
        reduced_motion="reduce",
        timezone_id="UTC",
    )
    context.set_default_timeout(90_000)
    reader = Reader(context.new_page(), directory, port)
    yield reader
    context.close()
    reader.close()


@pytest.mark.timeout(900)
def test_tutorial_works_as_written(reader, port):
    steps = list(STEP.finditer(TUTORIAL.read_text().replace(":8123", f":{port}")))
    assert {step.lastgroup for step in steps} == set(STEP.groupindex)
    for step in steps:
        getattr(reader, step.lastgroup)(step[step.lastgroup])
    assert reader.terminals["server"].communicate(timeout=60) == (None, None)
    assert reader.terminals["server"].returncode == 0
