"""Entry point of the `gatehouse` console script.

``gatehouse run`` starts Gatehouse locally, ``backup`` and ``restore`` copy its data, and
``gatehouse manage …`` runs a Django management command. ``gatehouse register``, ``release``,
``request`` and the other pipeline commands run the CLI client, which imports no server code.
``gatehouse --version`` prints the version.
"""

import sys

from integrations.cli import gatehouse as client


def is_client_command(arguments: list[str]) -> bool:
    """``stop`` alone stops the local installation. With a change request, it stops a deployment."""
    if not arguments or arguments == ["stop"]:
        return False
    return arguments[0] in (*client.COMMANDS, *client.COMMAND_GROUPS, "--version")


def main() -> int:
    """Dispatch to the CLI client, Django or the launcher, and return the exit status."""
    if is_client_command(sys.argv[1:]):
        return client.main()
    if sys.argv[1:2] == ["manage"]:
        from portal.manage import main as manage  # noqa: PLC0415 -- the CLI client does not need this

        manage(sys.argv[2:], called="gatehouse manage")
        return 0
    from devkit.launcher.__main__ import main as launch  # noqa: PLC0415 -- as above

    return launch("gatehouse")
