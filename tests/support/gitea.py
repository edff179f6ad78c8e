"""A real Gitea on loopback, with users who are not administrators."""

import base64
import os
import subprocess
import tempfile
from collections.abc import Callable
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import httpx

from devkit.launcher.ports import free_port
from devkit.launcher.unprivileged import NOBODY_UID
from tests.support.git_repository import FILES
from tests.support.loopback_server import run_server
from tests.support.programs import find_program
from tests.support.wait import wait_for

GITEA = find_program("gitea")
_CONFIG = """\
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
ROOT_URL = http://127.0.0.1:{port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = MEMORY
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
[indexer]
ISSUE_INDEXER_TYPE = db
[log]
LEVEL = Warn
"""


@dataclass
class Gitea:
    url: str
    token: str
    run: Callable[..., str]
    """Runs a command of the gitea program."""

    def create_user(self, name: str) -> Gitea:
        """Create a user with the address NAME@example.com, and return their client."""
        user = [f"--username={name}", f"--email={name}@example.com", "--random-password"]
        output = self.run(
            "admin", "user", "create", *user, "--access-token", "--must-change-password=false"
        )
        token = output.partition("Access token was successfully created... ")[2].split()[0]
        return Gitea(self.url, token, self.run)

    def request(self, method: str, path: str, **fields) -> httpx.Response:
        return httpx.request(
            method,
            f"{self.url}/api/v1{path}",
            json=fields or None,
            headers={"authorization": f"token {self.token}"},
            timeout=60,
            verify=False,  # noqa: S501 -- plain HTTP, and loading CA certificates is slow
        )

    def call(self, method: str, path: str, **fields):
        response = self.request(method, path, **fields)
        assert response.is_success, response.text
        return response.json() if response.content else None

    def create_repository(self, name: str, files=FILES) -> str:
        """Create a private repository with the files on main, and return its clone URL."""
        self.call("POST", "/user/repos", name=name, private=True, default_branch="main")
        created = [
            {
                "operation": "create",
                "path": path,
                "content": base64.b64encode(text.encode()).decode(),
            }
            for path, text in files.items()
        ]
        self.call("POST", f"/repos/acme/{name}/contents", files=created)
        return f"{self.url}/acme/{name}.git"

    def merge(self, name: str, number: int, style="squash", **fields) -> httpx.Response:
        """Try to merge a pull request, once Gitea has finished checking it."""

        def try_merge():
            path = f"/repos/acme/{name}/pulls/{number}/merge"
            response = self.request(
                "POST", path, Do=style, delete_branch_after_merge=True, **fields
            )
            return "try again later" not in response.text and response

        return wait_for(try_merge, every=0.2)


@contextmanager
def run_gitea():
    """Start Gitea. It does not run as root, so it gets a directory that another user can own."""
    port, prefix = free_port(), []
    with tempfile.TemporaryDirectory(prefix="gatehouse-gitea-") as directory:
        home = Path(directory)
        (home / "app.ini").write_text(_CONFIG.format(port=port))
        if os.geteuid() == 0:
            prefix = ["setpriv", f"--reuid={NOBODY_UID}", f"--regid={NOBODY_UID}", "--clear-groups"]
            for path in (home, home / "app.ini"):
                os.chown(path, NOBODY_UID, NOBODY_UID)
        command = [*prefix, "env", f"--chdir={home}", GITEA, "--work-path", home]
        command += ["--config", home / "app.ini"]
        environment = {"PATH": os.environ["PATH"], "HOME": directory}

        def run(*arguments: str) -> str:
            return subprocess.check_output([*command, *arguments], env=environment, text=True)

        with run_server([*command, "web"], port, home / "gitea.log", environment):
            yield Gitea(f"http://127.0.0.1:{port}", "", run).create_user("acme")
