"""Run the shell commands from docs/integrations/ci-pipelines.md as a pipeline."""

import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

CURRENT_GUIDE = Path(__file__).parents[2] / "docs" / "integrations" / "ci-pipelines.md"

# Fakes for the other tools that a pipeline calls.
FAKE_TOOLS = """
crane() { echo sha256:1111111111111111111111111111111111111111111111111111111111111111; }
git() { [ "$1" = rev-parse ] || printf 'Wanda Wood <wanda@example.com>\\n'; }
"""
SETTINGS = {
    "PROJECT": "payments",
    "TAG": "1.4.2",
    "COMMIT": "f" * 40,
    "LAST_RELEASE": "v1.4.1",
    "BUILD_URL": "https://ci.example.com/builds/7",
    "BUILD_ID": "7",
}
BUILD_TO_REQUEST_SECTIONS = (
    "Register what was built",
    "Upload evidence",
    "Seal the release",
    "Ask for the environment",
)
"""The sections of the 5b7fbe4 guide that lead from a build to a change request."""


@dataclass(frozen=True)
class Guide:
    """The current CI guide, or that of a released version."""

    path: Path = CURRENT_GUIDE

    @property
    def text(self) -> str:
        return self.path.read_text(encoding="utf-8")

    def commands(self, *headings: str) -> str:
        """Return all shell commands in the given sections."""
        return "\n".join(block for heading in headings for block in self.blocks(heading))

    def blocks(self, heading: str) -> list[str]:
        section = self.text.split(f"## {heading}\n", 1)[1].split("\n## ", 1)[0]
        return re.findall(r"```sh\n(.*?)```", section, re.DOTALL)

    @property
    def beginning(self) -> str:
        """The guide's setup block, without the variables that the test provides."""
        block = re.search(r"```sh\n(GATEHOUSE_URL=.*?)```", self.text, re.DOTALL).group(1)
        return re.sub(
            r"^(GATEHOUSE_URL|GATEHOUSE_TOKEN|PROJECT)=.*\n", "", block, flags=re.MULTILINE
        )


def run(
    *script: str, cwd: Path, shell: tuple[str, ...] = ("sh",), **settings: str
) -> subprocess.CompletedProcess:
    """Run a shell script with ``settings`` as environment variables."""
    return subprocess.run(
        shell,
        input="\n".join([FAKE_TOOLS, *script]),
        text=True,
        cwd=cwd,
        env={"PATH": "/usr/local/bin:/usr/bin:/bin", "NO_PROXY": "*", **SETTINGS, **settings},
        capture_output=True,
        check=False,
        timeout=120,
    )
