"""`gatehouse`: the command that the package installs.

``gatehouse run`` starts the whole portal on this machine, ``gatehouse manage …`` is Django's command line.
``gatehouse register``, ``release``, ``request`` and their like are the client for pipelines, which loads
nothing of the portal. ``gatehouse --version`` prints the version.
"""

import sys

from integrations.cli import gatehouse as client


def main() -> int:
    """Run what the command line names."""
    if sys.argv[1:2] and sys.argv[1] in (*client.COMMANDS, "--version"):
        return client.main()
    if sys.argv[1:2] == ["manage"]:
        from portal.manage import main as manage  # noqa: PLC0415 -- the client starts without it

        manage(sys.argv[2:], called="gatehouse manage")
        return 0
    from devkit.launcher.__main__ import main as launch  # noqa: PLC0415 -- as above

    return launch("gatehouse")
