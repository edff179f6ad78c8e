"""Follow a page of the manual step by step, with a browser and two terminals.

- An `sh` block runs in one shell. A `text` block lists lines of its output; `…` matches any text.
- "Open <URL>", "enter `value` in **Field**", "choose `option` in **Field**" and "select **Label**"
  drive the browser. "Check **Label**" sets a checkbox or radio button.
- COPIED_TOKEN in a command stands for the content of the clipboard.
- "Sign in as `name`" signs in with PASSWORD, and returns to the open page.
- Any other bold text must be visible.
- With UPDATE_SCREENSHOTS=1, an image is replaced with a screenshot of the current page.
"""

import os
import re
import subprocess
import sys
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path
from textwrap import dedent

from playwright.sync_api import Page, expect

from devkit.launcher.launcher import reset
from devkit.launcher.layout import ROOT, InstallationPaths
from devkit.launcher.ports import free_port
from tests.support.wait import wait_for
from tests.support.wheel import install_wheel

DOCS = ROOT / "docs"
PASSWORD = "a long test passphrase"
STEP = re.compile(
    r"```sh\n(?P<run>.*?)```"
    r"|```text\n(?P<expect_output>.*?)```"
    r"|Open <(?P<open>[^>]+)>"
    r"|[Ss]ign in as `(?P<sign_in>\w+)`"
    r"|[Ee]nter (?P<enter>`[^`]+` in \*\*.+?)\*\*"
    r"|[Cc]hoose (?P<choose>`[^`]+` in \*\*.+?)\*\*"
    r"|[Cc]heck \*\*(?P<check>.+?)\*\*"
    r"|[Ss]elect \*\*(?P<select>.+?)\*\*"
    r"|\*\*(?P<expect_text>.+?)\*\*"
    r"|!\[[^]]+\]\((?P<screenshot>[^)]+)\)",
    re.DOTALL,
)
COMMAND = "import sys; from devkit.command import main; sys.exit(main())"
FINISHED = "-- block finished --"


class Reader:
    """A reader with a browser and two terminals. The methods are named after the groups of STEP."""

    def __init__(self, page: Page, directory: Path, port: int) -> None:
        self.page = page
        self.port = port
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
        self._output_start = 0
        self.command = f'PYTHONPATH="{ROOT}" "{sys.executable}" -c "{COMMAND}"'

    def install_wheel(self) -> None:
        """Make `gatehouse` run an installed wheel of the current commit instead of the checkout."""
        self.command = str(install_wheel(self.directory))

    def follow(self, text: str) -> set[str]:
        """Run the steps of a page, and return their kinds."""
        steps = list(STEP.finditer(dedent(text).replace(":8123", f":{self.port}")))
        for step in steps:
            try:
                getattr(self, step.lastgroup)(step[step.lastgroup])
            except Exception as error:
                error.add_note(f"At {self.page.url}:\n{self.page.inner_text('body')[:3000]}")
                raise
        return {step.lastgroup for step in steps}

    def run(self, commands: str) -> None:
        if "COPIED_TOKEN" in commands:
            commands = commands.replace("COPIED_TOKEN", self.paste())
        is_server = commands.startswith(("make run\n", "gatehouse run "))
        name, marker = ("server", "Press Ctrl-C") if is_server else ("client", FINISHED)
        log = self.directory / f"{name}.log"
        terminal = self.terminals.get(name) or self._open_terminal(name, log)
        start = self._output_start = len(log.read_text())
        terminal.stdin.write(f"{commands}echo '{FINISHED}'\n")
        terminal.stdin.flush()
        with suppress(AssertionError):  # the assertion below shows the terminal's output
            wait_for(lambda: marker in log.read_text()[start:] or terminal.poll() is not None, 600)
        self.output = log.read_text()[start:]
        assert marker in self.output, f"{commands}\n{log.read_text()[max(start - 2000, 0) :]}"

    def _open_terminal(self, name: str, log: Path) -> subprocess.Popen:
        with log.open("wb") as out:
            terminal = self.terminals[name] = subprocess.Popen(
                ["sh", "-e"], stdin=subprocess.PIPE, stdout=out, stderr=out, text=True,
                cwd=self.directory, env=self.environment,
            )  # fmt: skip
        # Use the checkout's Makefile, without reinstalling the packages that pytest is using.
        terminal.stdin.write(f'make() {{ command make -C "{ROOT}" --assume-old=base "$@"; }}\n')
        # The installed command, with an answer to its password prompt.
        command = f'{self.command} "$@"'
        terminal.stdin.write(f"gatehouse() {{ echo '{PASSWORD}' | {command}; }}\n")
        return terminal

    def expect_output(self, lines: str) -> None:
        for line in lines.splitlines():
            assert re.search(".*".join(map(re.escape, line.split("…"))), self.output), self.output

    def wait_for_output(self, text: str) -> None:
        """Wait until the last command, which runs in the background, has printed the text."""
        log = self.directory / "client.log"
        wait_for(lambda: text in log.read_text()[self._output_start :], 90)

    def open(self, url: str) -> None:
        self.page.goto(url)

    def sign_in(self, username: str, password: str = PASSWORD) -> None:
        self.page.context.clear_cookies()
        self.page.reload()
        self.enter(f"`{username}` in **Username or email")
        self.enter(f"`{password}` in **Password")
        self.select("Sign in")

    def enter(self, step: str) -> None:
        value, label = step.removeprefix("`").split("` in **")
        fields = self.page.locator("main").get_by_label(label)
        fields.and_(self.page.locator("input:visible, textarea:visible")).first.fill(value)

    def choose(self, step: str) -> None:
        option, label = step.removeprefix("`").split("` in **")
        self.page.get_by_role("combobox", name=label).select_option(option)  # by label or value

    def check(self, label: str) -> None:
        self.page.get_by_label(label, exact=True).check()

    def paste(self) -> str:
        """Return the text that a Copy button has put on the clipboard."""
        return wait_for(lambda: self.page.evaluate("navigator.clipboard.readText()"))

    def select(self, label: str) -> None:
        name = re.compile(rf"^\s*{re.escape(label)}(?!\w)")
        dialog = self.page.locator("dialog[open]")
        scope = dialog if dialog.count() else self.page
        link, button = (scope.get_by_role(role, name=name) for role in ("link", "button"))
        link.or_(button).first.click()
        expect(self.page.locator("form.htmx-request")).to_have_count(0, timeout=90_000)

    def expect_text(self, text: str) -> None:
        matches = self.page.get_by_text(re.compile(rf"^\s*{re.escape(text)}(?!\w)"))
        expect(matches.filter(visible=True).first).to_be_visible(timeout=90_000)

    def screenshot(self, path: str) -> None:
        if os.environ.get("UPDATE_SCREENSHOTS"):
            self.page.screenshot(path=DOCS / "images" / Path(path).name)

    def close(self) -> None:
        reset(self.layout)
        for terminal in self.terminals.values():
            terminal.communicate(timeout=60)


@contextmanager
def open_reader(browser):
    """The directory has a short path: `tmp_path` is too long for the launcher's Unix sockets."""
    with (
        tempfile.TemporaryDirectory(prefix="gh-") as path,
        browser.new_context(
            viewport={"width": 1440, "height": 900},
            color_scheme="light",
            reduced_motion="reduce",
            timezone_id="UTC",
            permissions=["clipboard-read", "clipboard-write"],
        ) as context,
    ):
        context.set_default_timeout(90_000)
        reader = Reader(context.new_page(), Path(path), free_port())
        try:
            yield reader
        finally:
            reader.page.close()
            reader.close()
