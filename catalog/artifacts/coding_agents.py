"""Recognize coding agents among commit authors.

A person directs an agent, so a commit by an agent alone hides one of its authors. Nobody directs Renovate and
similar bots, which are not listed.
"""

from collections.abc import Mapping
from typing import Final

from django.conf import settings

from catalog.artifacts.authors import normalize_author, parse_noreply_login

# Logins also match GitHub's no-reply addresses. Their numeric ID is ignored, because Claude Code Action
# commits with the ID of github-actions[bot].
_AGENTS: Final = frozenset({
    "noreply@anthropic.com", "claude[bot]",
    "noreply@openai.com", "codex@example.com",
    "cursoragent@cursor.com", "cursoragent",
    "copilot@github.com", "copilot", "copilot-swe-agent[bot]",
    "github-advanced-security[bot]", "github-code-quality[bot]",  # Copilot Autofix
    "devin-ai-integration[bot]",
    "google-labs-jules[bot]",
})  # fmt: skip


def is_coding_agent(author: object) -> bool:
    """Return whether the author's whole email address or login is that of a coding agent."""
    if not isinstance(author, Mapping):
        return False
    clean = normalize_author(author)
    email = clean.get("email", "").lower()
    names = {email, clean.get("login", "").lower(), parse_noreply_login(email)} - {""}
    return not names.isdisjoint({*_AGENTS, *map(str.lower, settings.CODING_AGENTS)})
