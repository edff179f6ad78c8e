"""Fill the blocks between ``<!-- generated: NAME -->`` and ``<!-- end generated -->``."""

import re
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from devkit.docs import tables
from devkit.docs.reasons import render_reasons
from devkit.docs.settings import CHECKOUT_DIR, render_settings

DOCS_DIR: Final = CHECKOUT_DIR / "docs"
GENERATED_BLOCK_PATTERN: Final = re.compile(
    r"^<!-- generated: (\S+) -->$.*?^<!-- end generated -->$", re.DOTALL | re.MULTILINE
)
RENDERERS: Final[dict[str, Callable[[], str]]] = {
    "settings": render_settings,
    "roles": tables.render_roles,
    "permissions": tables.render_permissions,
    "global-permissions": tables.render_global_permissions,
    "evidence-kinds": tables.render_evidence_kinds,
    "reasons": render_reasons,
    "cli": tables.render_cli,
    "pipeline-github": partial(tables.render_pipeline, "github.yml", "yaml"),
    "pipeline-gitlab": partial(tables.render_pipeline, "gitlab.yml", "yaml"),
    "github-action": partial(tables.render_pipeline, "github-action/action.yml", "yaml"),
    "gitlab-component": partial(tables.render_pipeline, "gitlab-component/gatehouse.yml", "yaml"),
    "pipeline-azure": partial(tables.render_pipeline, "azure.yml", "yaml"),
    "pipeline-circleci": partial(tables.render_pipeline, "circleci.yml", "yaml"),
    "pipeline-jenkins": partial(tables.render_pipeline, "jenkins.groovy", "groovy"),
}


def find_outdated_pages(root: Path) -> dict[Path, str]:
    """Return the new text of each page whose generated blocks differ from the code."""
    outdated = {}
    for path in sorted(root.rglob("*.md")):
        text = path.read_text(encoding="utf-8")
        if (updated := GENERATED_BLOCK_PATTERN.sub(_render_block, text)) != text:
            outdated[path] = updated
    return outdated


def _render_block(match: re.Match[str]) -> str:
    name = match[1]
    return f"<!-- generated: {name} -->\n\n{RENDERERS[name]()}\n\n<!-- end generated -->"
