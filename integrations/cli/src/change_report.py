"""The ``change-report`` command."""

from __future__ import annotations

import argparse

from integrations.cli.src.api_client import ApiClient, with_query
from integrations.cli.src.arguments import require_non_empty
from integrations.cli.src.errors import EXIT_SUCCESS
from integrations.cli.src.files import write_output


def add_change_report_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``change-report``."""
    help_text = "CSV file to write (default: standard output)"
    parser.add_argument("file", type=require_non_empty, nargs="?", metavar="FILE", help=help_text)
    parser.add_argument("--since", help="first day or timestamp, such as 2027-01-01")
    parser.add_argument("--until", help="last day, or a timestamp that is excluded")
    parser.add_argument("--tier", help="environment tier, such as production (default: all)")


def handle_change_report(client: ApiClient, args: argparse.Namespace) -> int:
    """Export the change report: all projects that you can audit, or those in --project A,B."""
    query = {name: getattr(args, name) for name in ("since", "until", "tier", "project")}
    path, is_file = "audit/change-report/", args.file not in ("", "-")
    if client.console.as_json and not is_file:
        response = client.request("GET", with_query(path, {**query, "page_size": "1"}))
        client.console.result = {
            "results": list(client.paginate(path, **query, page_size="200")),
            "unwatched": response.json()["unwatched"],
        }
    else:
        response = client.request("GET", with_query(f"{path}csv/", query), is_csv=True)
        write_output(args.file, response.content)
    if (period := response.headers.get("gatehouse-period")) and not client.console.quiet:
        client.console.warn(describe_period(period))
    if is_file:
        projects = args.project or "all projects that you can audit"
        client.console.info(f"Exported the changes of {projects} to {args.file}.")
    return EXIT_SUCCESS


def describe_period(header: str) -> str:
    """Describe the value of a ``Gatehouse-Period`` header."""
    since, _, until = header.partition("/")
    start = "the first record" if since == ".." else since
    end = "now" if until == ".." else f"{until} (excluded)"
    return f"Period: from {start} until {end}."
