"""The Gatehouse CLI: register builds and request deployments from a CI pipeline.

    gatehouse register IMAGE@sha256:… --report 'reports/*.xml'   register an artifact and its reports
    gatehouse release                                            create a release from the artifacts
    gatehouse request production --wait                          submit a change request and wait

    gatehouse ship production --artifact IMAGE@sha256:… --report report.xml --wait       all three steps

    gatehouse register --model credit-risk/3                     vouch for a model that you trained
    gatehouse ship staging --model credit-risk/3                 request a model from MLflow

    gatehouse deploy production -- ./deploy.sh                   deploy with your own command

    gatehouse snapshot production /srv/app.jar                   report what runs
    gatehouse config export|plan|apply FILE                      manage the configuration as YAML

Set GATEHOUSE_URL and GATEHOUSE_PROJECT. Authenticate with GATEHOUSE_TOKEN, or with the CI
system's OIDC token if Gatehouse trusts it. The version, commit, authors and build URL are read
from Git and the CI environment. All commands are safe to repeat, except that a second rollback
without --to goes further back.

Exit status: 0 success · 1 failure · 2 usage error · 3 unknown · 4 not permitted · 8 pending.

Requires only Python 3.9 or newer. Gatehouse serves this file at /cli/gatehouse.
"""

from __future__ import annotations

import argparse
import sys
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.arguments import (
    add_environment_argument,
    add_finish_arguments,
    add_request_arguments,
    add_rollback_arguments,
    add_stop_arguments,
    add_unpin_arguments,
    add_wait_arguments,
    add_withdraw_arguments,
    build_common_parser,
)
from integrations.cli.src.build_arguments import (
    add_check_arguments,
    add_register_arguments,
    add_release_arguments,
    add_report_arguments,
    add_ship_arguments,
    add_verify_arguments,
)
from integrations.cli.src.build_selection import handle_can_skip_build, select_build
from integrations.cli.src.cancellation import stop_with_job
from integrations.cli.src.change_report import add_change_report_arguments, handle_change_report
from integrations.cli.src.checkout import add_checkout_arguments, handle_checkout
from integrations.cli.src.commands import (
    handle_check,
    handle_doctor,
    handle_register,
    handle_release,
    handle_report,
    handle_ship,
    handle_status,
    handle_verify,
)
from integrations.cli.src.configuration import (
    add_config_apply_arguments,
    add_config_export_arguments,
    add_config_plan_arguments,
    handle_config_apply,
    handle_config_export,
    handle_config_plan,
)
from integrations.cli.src.deploy import add_deploy_arguments, handle_deploy
from integrations.cli.src.errors import (
    EXIT_SUCCESS,
    EXIT_UNKNOWN,
    UNEXPECTED_ERRORS,
    CommandError,
    MissingBuildError,
    to_command_error,
)
from integrations.cli.src.fail_open import add_fail_open_option
from integrations.cli.src.manual_fixes import add_record_fix_arguments, handle_record_fix
from integrations.cli.src.output import Console, escape_unencodable_output
from integrations.cli.src.request_commands import (
    handle_finish,
    handle_request,
    handle_rollback,
    handle_stop,
    handle_unpin,
    handle_wait,
    handle_withdraw,
)
from integrations.cli.src.snapshot import add_snapshot_arguments, handle_snapshot

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


VERSION = "0.7.0"


def build_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="gatehouse", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--version", action="version", version=f"gatehouse {VERSION}")
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    groups = {"": commands}
    common = build_common_parser()
    for command, (handler, add_arguments) in COMMANDS.items():
        group, _, name = command.rpartition(" ")
        if group not in groups:
            parent = commands.add_parser(group, help=COMMAND_GROUPS[group])
            groups[group] = parent.add_subparsers(dest="command", required=True, metavar="COMMAND")
        description = handler.__doc__
        subparser = groups[group].add_parser(
            name, parents=[common], help=description, description=description
        )
        subparser.set_defaults(command=command)
        if command in FAIL_OPEN_COMMANDS:
            add_fail_open_option(subparser)
        if add_arguments:
            add_arguments(subparser)
    return parser


def parse_arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    """Parse the command line. Omitted options become empty strings."""
    parser = build_parser()
    words = list(sys.argv[1:] if argv is None else argv)
    args, extra = parser.parse_known_args(words)
    if (
        args.command == "snapshot"
        and not any(word.startswith("-") and word != "-" for word in extra)
        and all(extra)
    ):
        args.items += extra  # before Python 3.12, argparse rejects items after an option
    elif extra:
        parser.error(f"unrecognized arguments: {' '.join(extra)}")
    if args.command == "deploy" and "--" in words:  # argparse drops a "--" within the command
        args.program = words[words.index("--") + 1 :]
        if not args.program:
            parser.error("the deployment command must follow --")
    if args.command == "register" and not (args.references or args.model):
        parser.error("register needs an image or a file, or --model NAME/N")
    for name, value in vars(args).items():
        if value is None:
            setattr(args, name, "")
    return args


COMMANDS: dict[str, tuple[Callable[[ApiClient, argparse.Namespace], int], Any]] = {
    "can-skip-build": (handle_can_skip_build, None),
    "register": (handle_register, add_register_arguments),
    "report": (handle_report, add_report_arguments),
    "release": (handle_release, add_release_arguments),
    "request": (handle_request, add_request_arguments),
    "ship": (handle_ship, add_ship_arguments),
    "rollback": (handle_rollback, add_rollback_arguments),
    "wait": (handle_wait, add_wait_arguments),
    "checkout": (handle_checkout, add_checkout_arguments),
    "deploy": (handle_deploy, add_deploy_arguments),
    "finish": (handle_finish, add_finish_arguments),
    "check": (handle_check, add_check_arguments),
    "verify": (handle_verify, add_verify_arguments),
    "status": (handle_status, add_environment_argument),
    "snapshot": (handle_snapshot, add_snapshot_arguments),
    "stop": (handle_stop, add_stop_arguments),
    "unpin": (handle_unpin, add_unpin_arguments),
    "record-fix": (handle_record_fix, add_record_fix_arguments),
    "withdraw": (handle_withdraw, add_withdraw_arguments),
    "change-report": (handle_change_report, add_change_report_arguments),
    "doctor": (handle_doctor, None),
    "config export": (handle_config_export, add_config_export_arguments),
    "config plan": (handle_config_plan, add_config_plan_arguments),
    "config apply": (handle_config_apply, add_config_apply_arguments),
}
"""The handler of each command, and the function that adds its arguments."""
FAIL_OPEN_COMMANDS = {
    "can-skip-build",
    "register",
    "report",
    "release",
    "request",
    "ship",
    "wait",
    "deploy",
    "finish",
    "check",
    "status",
}
COMMAND_GROUPS = {"config": "Export, plan and apply the configuration as YAML."}


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code."""
    escape_unencodable_output()
    args = parse_arguments(argv)
    console = Console(as_json=args.output == "json", quiet=args.quiet)
    client = None
    try:
        if getattr(args, "wait_for", "") in ("queued", "clearance"):  # a deployment follows
            stop_with_job(console)
        client = ApiClient(args, console)
        select_build(client, args)
        return console.finish(COMMANDS[args.command][0](client, args))
    except (CommandError, *UNEXPECTED_ERRORS) as error:
        failure = to_command_error(error)
        console.warn(failure.message)
        partial = console.result if failure is error else {}  # it may be the unexpected response
        console.result = {**partial, "detail": failure.message, **failure.problem}
        if client and may_fail_open(client, failure, args):
            if getattr(args, "detach", False) and "change_request" not in partial:
                console.warn("Nothing was requested, so Gatehouse will start no deployment.")
                return console.finish(EXIT_UNKNOWN)
            console.warn(
                "Continuing because of --fail-open. Gatehouse's record of this build is incomplete."
            )
            console.result["failed_open"] = True
            return console.finish(EXIT_SUCCESS)
        return console.finish(failure.status)
    except KeyboardInterrupt:
        console.warn("Interrupted.")
        return console.finish(EXIT_UNKNOWN)


def may_fail_open(client: ApiClient, error: CommandError, args: argparse.Namespace) -> bool:
    """Return whether the error is an outage, or may follow from one. ``deploy`` handles its own."""
    if not client.fail_open or args.command in ("deploy", "can-skip-build"):
        return False
    if not isinstance(error, MissingBuildError):
        return error.is_outage
    try:
        rows = list(client.paginate(f"{client.project_path}environments/"))
    except CommandError as second:
        return second.is_outage
    is_detached = getattr(args, "detach", False)
    name = "" if is_detached else getattr(args, "environment", "")
    modes = {
        row.get("report_only")
        for row in rows
        if name in ("", row["name"]) and not row["retired_at"]
    }
    # A deployment to any of them may depend on "wait" or "--detach".
    return modes == {True} if args.command == "wait" or is_detached else True in modes


if __name__ == "__main__":
    sys.exit(main())
