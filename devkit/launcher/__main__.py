"""`python -m devkit.launcher run|stop|reset|backup|restore`, used by `make run` and `gatehouse run`."""

import argparse
import os
import sys

from devkit.launcher.environment import get_current_layout
from devkit.launcher.errors import StartupError
from devkit.launcher.launcher import reset, run, stop
from devkit.launcher.ports import DEFAULT_PORT
from devkit.launcher.progress import print_status
from devkit.launcher.serve_postgres import serve_postgres

_EPILOG = """\
pipeline commands:
  register, report, release, request, ship, wait, deploy, finish, check, verify,
  status, rollback, withdraw, change-report, doctor, config, can-skip-build,
  checkout, snapshot, stop, unpin, record-fix

files:
  Data and logs:        {layout.home}
  Cluster credentials:  {layout.clusters} (kubeconfig or token files)
  To keep them elsewhere, set GATEHOUSE_HOME to the absolute path of a new directory.

Run a command with --help for details."""


def _parse_port(text: str) -> int:
    if not text.isdecimal() or not 0 < int(text) < 65536:  # noqa: PLR2004 -- the last port
        raise argparse.ArgumentTypeError(
            f"{text!r} is not a valid port. Enter a number from 1 to 65535."
        )
    return int(text)


def _parse_arguments(program: str) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog=program,
        description="Run Gatehouse and its services on this machine.",
        epilog=_EPILOG.format(layout=get_current_layout()),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    commands = parser.add_subparsers(dest="command", metavar="COMMAND", required=True)
    runner = commands.add_parser("run", help="start Gatehouse and keep it running")
    runner.add_argument(
        "--port", type=_parse_port, default=DEFAULT_PORT, help="the web port (default: %(default)s)"
    )
    runner.add_argument(
        "--demo", action=argparse.BooleanOptionalAction, help="load demo data into a new database"
    )
    runner.add_argument("--company", action="store_true", help="load a demo with 42 projects")
    commands.add_parser("stop", help="without arguments, stop the running instance")
    commands.add_parser("reset", help="stop Gatehouse and delete its data")
    back_up = commands.add_parser("backup", help="back up the data to a file")
    restore = commands.add_parser("restore", help="restore the data from a backup")
    if {"backup", "restore"} & {*sys.argv[1:2]}:
        from portal.backup import arguments  # noqa: PLC0415 -- `run` does without Celery and Django

        arguments.add_backup_arguments(back_up)
        arguments.add_restore_arguments(restore)
    if program == "gatehouse":  # devkit.command runs it
        commands.add_parser("manage", help="run a management command, such as create_admin")
    commands.add_parser("serve-postgres")  # used by the supervisor
    return parser.parse_args()


def main(program: str = "python -m devkit.launcher") -> int:
    """Run the command. On failure, print the error and return exit status 1."""
    os.umask(0o077)
    arguments = _parse_arguments(program)
    layout = get_current_layout()
    try:
        match arguments.command:
            case "run":
                run(layout, arguments.port, demo=arguments.demo, company=arguments.company)
            case "stop":
                print_status("stopped." if stop(layout) else "not running.")
            case "reset":
                reset(layout)
                print_status("data deleted. Installed packages were kept.")
            case "backup" | "restore":
                from devkit.launcher import backup  # noqa: PLC0415 -- as above

                return backup.run(layout, arguments)
            case "serve-postgres":
                serve_postgres(layout)
    except StartupError as error:
        print(f"gatehouse: {error}", file=sys.stderr, flush=True)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
