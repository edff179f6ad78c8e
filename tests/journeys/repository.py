"""The Git repository of a team's service, with its history, tests, and build and deploy scripts."""

import shlex
import sys

from tests.journeys.scans import COPY_SCAN
from tests.support.manual_reader import Reader

SCRIPTS = {
    ".gitignore": "__pycache__/\nreports/\ngatehouse\nimage.json\n*.tar*\n*.log\n",
    "build.sh": f"""\
#!/bin/sh
git archive --output image.tar HEAD
gzip < image.tar > orders.tar.gz
printf '{{"image.name": "registry.example.com/orders-api", "containerimage.digest": "sha256:%s"}}' \\
  "$(sha256sum image.tar | cut -c1-64)" > image.json
# The policy decides what a failed test means, so the build goes on.
PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 {shlex.quote(sys.executable)} -B -m pytest -q \\
  --junitxml reports/tests.xml || true
{COPY_SCAN}""",
    "deploy.sh": """\
#!/bin/sh
git log -1 --format=%s >> "${1:-production}.log"
""",
}


class Repository:
    """A checkout that the reader's terminal is in."""

    def __init__(self, reader: Reader, name: str, *, author: str) -> None:
        self.reader, self.path = reader, reader.directory / name
        reader.run(f"git init --quiet --initial-branch main {self.path}\ncd {self.path}\n")
        reader.run(f"git remote add origin https://git.example.com/acme/{name}.git\n")
        self.commit(author, "Add the build scripts", SCRIPTS)

    def commit(self, author: str, message: str, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_text(text)
            (self.path / name).chmod(0o755 if name.endswith(".sh") else 0o644)
        identity = f"-c user.name={author.title()} -c user.email={author}@example.com"
        self.reader.run(f"git add --all\ngit {identity} commit --quiet -m {shlex.quote(message)}\n")

    def read_deployments(self, environment: str = "production") -> list[str]:
        """Return the commit subject of each run of `deploy.sh`."""
        log = self.path / f"{environment}.log"
        return log.read_text().splitlines() if log.exists() else []
