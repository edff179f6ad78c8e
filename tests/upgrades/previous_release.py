"""Run the previous release's own code against a database that the current code has migrated."""

import os
import re
import subprocess
import sys
import tarfile
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import httpx
from django.conf import settings

from devkit.launcher.ports import free_port
from tests.support import plain_http
from tests.support.database import server
from tests.support.wait import wait_for
from tests.support.worker import empty_queues
from tests.upgrades.released import HERE, SOURCE
from tests.upgrades.stored import Snapshot

SETTINGS = """
from portal.settings.base import *
STORAGES["staticfiles"] = {"BACKEND": "django.contrib.staticfiles.storage.StaticFilesStorage"}
WHITENOISE_AUTOREFRESH = True
"""
LINK = re.compile(r'href="(/[^"#]*)')
VARIABLE_PARTS = re.compile(
    r"\?.*|[^/]*\d[^/]*"
    r"|(?:(?<=^/projects/)|(?<=^/people/)|(?<=^/policies/)|(?<=^/service-accounts/))(?!-/)[^/]+"
)
SKIPPED_PREFIXES = ("/accounts/logout/", "/static/", "/api/", "/help/")


@dataclass(frozen=True)
class PreviousRelease:
    """A web process and a Celery worker of the previous release."""

    url: str
    log: Path

    def crawl(self, session_key: str, *start: str) -> dict[str, int]:
        """Follow the links from ``start``, once per kind of page, and return the status of each."""
        statuses, kinds, waiting = {}, Counter(), list(start)
        with httpx.Client(base_url=self.url, cookies={"sessionid": session_key}, timeout=60) as web:
            while waiting:
                url = waiting.pop(0)
                page = web.get(url)
                statuses[url] = page.status_code
                for link in LINK.findall(page.text):
                    kind = VARIABLE_PARTS.sub("", link)
                    kinds[kind] += 1
                    if kinds[kind] == 1 and not link.startswith(SKIPPED_PREFIXES):
                        waiting.append(link.replace("&amp;", "&"))
        return statuses


@contextmanager
def run_previous_release(stored: Snapshot, directory: Path) -> Iterator[PreviousRelease]:
    """Start the release that wrote ``stored``, on its database and files."""
    with tarfile.open(HERE / stored.version / SOURCE) as archive:
        archive.extractall(directory, filter="data")
    (directory / "rolling_settings.py").write_text(SETTINGS)
    environment = os.environ | {
        "DJANGO_SETTINGS_MODULE": "rolling_settings",
        "PYTHONPATH": str(directory),
        "DATABASE_URL": server().url("gatehouse_app", stored.database),
        "REDIS_URL": settings.REDIS_URL,
        "CACHE_URL": settings.CACHE_URL,
        "EVIDENCE_ROOT": str(stored.home / "evidence"),
        "PACKS_ROOT": str(stored.home / "packs"),
        "LOG_ROOT": str(stored.home / "log"),
    }
    address = f"127.0.0.1:{free_port()}"
    release = PreviousRelease(f"http://{address}", directory / "output.log")
    commands = (
        ["gunicorn", "portal.wsgi", "--bind", address, "--threads", "4", "--no-control-socket"],
        ["celery", "-A", "portal", "worker", "-Q", "default,carry_out", "-P", "solo",
         "--without-gossip", "--without-mingle"],
    )  # fmt: skip
    python = _install_libraries()
    empty_queues()
    with ExitStack() as stack:
        stack.callback(empty_queues)
        log = stack.enter_context(release.log.open("ab"))
        for command in commands:
            process = subprocess.Popen(
                [python, "-m", *command],
                cwd=directory, env=environment, stdout=log, stderr=log,
            )  # fmt: skip
            stack.callback(process.wait, 60)
            stack.callback(process.terminate)
        wait_for(lambda: _is_live(release.url), 120)
        yield release


def _install_libraries() -> Path:
    """Install the libraries that the release shipped with, and return their interpreter."""
    checkout = HERE.parents[1]
    installer = checkout / "requirements/install_separate.py"
    subprocess.run([sys.executable, installer, "previous-release"], check=True)
    return checkout / ".venv-previous-release/bin/python"


def _is_live(url: str) -> bool:
    with suppress(httpx.TransportError):
        return plain_http.get(f"{url}/livez", timeout=60).is_success
    return False
