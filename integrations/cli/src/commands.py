"""The subcommands. Each docstring is also the help text of its command."""

from __future__ import annotations

import argparse
import os
import time
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.artifacts import register_artifact, resolve_version
from integrations.cli.src.change_requests import (
    find_request_by_digest,
)
from integrations.cli.src.ci import detect_ci, expand_variables
from integrations.cli.src.descriptions import describe_artifacts, require_single_artifact
from integrations.cli.src.errors import (
    EXIT_FAILURE,
    EXIT_FORBIDDEN,
    EXIT_PENDING,
    EXIT_SUCCESS,
    EXIT_UNKNOWN,
    EXIT_USAGE,
    CommandError,
)
from integrations.cli.src.files import read_text
from integrations.cli.src.git import Checkout
from integrations.cli.src.manual_fixes import describe_manual_fixes
from integrations.cli.src.model_folders import identify_model_folder
from integrations.cli.src.rebuilds import get_current_build, get_exact_label
from integrations.cli.src.registry_models import import_model, resolve_model_name, resolve_names
from integrations.cli.src.releases import (
    complete_release_items,
    create_release,
    get_release,
    identify_release,
    is_single_model,
    list_current_artifacts,
    select_artifacts,
    select_release_items,
)
from integrations.cli.src.reports import upload_reports
from integrations.cli.src.request_commands import request_release
from integrations.cli.src.transport import send_http_request
from integrations.cli.src.uploads import set_artifact_uri
from integrations.cli.src.verdicts import (
    format_reasons,
    print_verdict,
)
from integrations.cli.src.vouchers import vouch_for_model


def handle_register(client: ApiClient, args: argparse.Namespace) -> int:
    """Register an artifact by its digest or tag, or vouch for a model in a registry."""
    if args.model:
        client.console.result = vouch_for_model(client, args)
        return EXIT_SUCCESS
    if args.model_config and args.kind != "prompt":
        raise CommandError(EXIT_USAGE, "--model-config requires --kind prompt.")
    described = []
    for reference in args.references:
        descriptions = describe_artifacts(reference, args, client.console)
        if args.report:
            require_single_artifact(descriptions, "--report")
        described += [(reference, description) for description in descriptions]
    names = {description["artifact"] for _, description in described}
    if len(names) < len(described) or (args.uri and len(described) > 1):
        raise CommandError(
            EXIT_USAGE,
            f"{', '.join(args.references)} would share an artifact name or --uri. Remove the "
            "outdated files, or register each separately.",
        )
    for reference, description in described:
        set_artifact_uri(client, description, reference, args)
    items = [register_artifact(client, description, args) for _, description in described]
    client.console.result = items[0] if len(items) == 1 else {"artifact_versions": items}
    for item in items if args.report else ():
        item["evidence"] = upload_reports(client, item, args.report, args)
    return EXIT_SUCCESS


def handle_report(client: ApiClient, args: argparse.Namespace) -> int:
    """Upload reports for a registered artifact: tests, coverage, scans or metrics."""
    version = resolve_version(args)
    if args.to_release and args.artifact:
        raise CommandError(EXIT_USAGE, "Use either --release or --artifact.")
    names = [resolve_model_name(client, args.artifact, version, args)] if args.artifact else []
    if args.to_release:
        newest = get_current_build(client, version).get("newest_release")
        items = [get_release(client, newest or get_exact_label(version))]
    else:
        by_name = list_current_artifacts(client, version, expand_variables(detect_ci().build_url))
        items = select_artifacts(by_name, version, names)
    if len(items) > 1:
        choices = ", ".join(item["artifact"] for item in items)
        raise CommandError(
            EXIT_USAGE,
            f"Version {version} has several artifacts: {choices}. Select one with --artifact.",
        )
    client.console.result["evidence"] = upload_reports(client, items[0], args.files, args)
    return EXIT_SUCCESS


def handle_release(client: ApiClient, args: argparse.Namespace) -> int:
    """Create a release from the artifacts registered with this version."""
    notes = read_text(args.notes_file) if args.notes_file else ""
    items = [import_model(client, name, number, args) for name, number in args.model]
    version = ""
    if len(items) != 1 or args.version or args.artifact or args.reuse or args.expect:
        version = resolve_version(args)
        args.artifact = [resolve_model_name(client, name, version, args) for name in args.artifact]
        args.expect = resolve_names(client, args.expect, args)
        args.reuse = resolve_names(client, args.reuse, args)
        args.reuse += [f"{item['artifact']}={item['version']}" for item in items]
        items = select_release_items(client, version, args)
    client.console.result = create_release(client, version, items, notes)
    return EXIT_SUCCESS


def group_reports(client: ApiClient, args: argparse.Namespace) -> list[dict[Any, list[str]]]:
    """Return the reports of each --artifact and of each --model."""
    groups: dict[str, dict[Any, list[str]]] = {"--artifact": {}, "--model": {}}
    owner, previous = "", ""
    reports: list[str] = []
    for flag, value in args.ordered_options or ():
        if flag != "--report":
            own = groups[flag].setdefault(value, [])
            # Pipelines rely on "--artifact A --model M --report F" attaching F to A.
            if (owner, flag) != ("--artifact", "--model"):
                owner, reports = flag, own
            previous = flag
            continue
        if not owner:
            raise CommandError(
                EXIT_USAGE, "--report must follow the --artifact or --model that it belongs to."
            )
        if owner != previous:
            client.console.warn(
                f"{value} is attached to the preceding --artifact. If it is about the model, put "
                "--model and its reports first."
            )
        reports.append(value)
    return list(groups.values())


def handle_ship(client: ApiClient, args: argparse.Namespace) -> int:
    """Run register, report, release and request in one command."""
    reports_by_artifact, reports_by_model = group_reports(client, args)
    if not (reports_by_artifact or reports_by_model or args.reuse):
        raise CommandError(
            EXIT_USAGE,
            "No artifact specified. Use --artifact IMAGE@sha256:… for each artifact, or --model NAME/N.",
        )
    items = []
    for (name, number), reports in reports_by_model.items():
        items.append(import_model(client, name, number, args))
        if reports:
            upload_reports(client, items[-1], reports, args)
    for reference, reports in reports_by_artifact.items():
        descriptions = describe_artifacts(reference, args, client.console)
        if reports:
            require_single_artifact(descriptions, "--report")
        items += [register_artifact(client, description, args) for description in descriptions]
        if reports:
            upload_reports(client, items[-1], reports, args)
    args.reuse = resolve_names(client, args.reuse, args)
    args.release_version = resolve_version(args) if reports_by_artifact else args.version
    items = complete_release_items(client, items, args)
    version = args.release_version if is_single_model(items) else resolve_version(args)
    release = create_release(client, version, items, "")
    args.release_version = release["version"]
    return request_release(client, release["id"], args)


def handle_check(client: ApiClient, args: argparse.Namespace) -> int:
    """Check whether a release would pass the gates, and list freezes and locks; nothing is created."""
    models = [import_model(client, name, number, args)["id"] for name, number in args.model]
    body: dict[str, Any] = {"environment": args.environment}
    if models:
        body["artifact_versions"] = models
    else:
        body["release"] = identify_release(client, resolve_version(args))
    try:
        result = client.post(f"{client.project_path}check/", body)
    except CommandError as error:
        if error.status != EXIT_FORBIDDEN or error.problem.get("status") != 404:
            raise
        client.get(client.project_path)  # raises if the 404 was for the project
        raise CommandError(
            EXIT_UNKNOWN,
            "This Gatehouse server does not support the check command. Upgrade the server.",
        ) from error
    client.console.result = result
    client.console.info("Dry run passed." if result["would_pass"] else "Dry run failed.")
    reasons = result.get("reasons")
    for gate in result.get("gates", ()):
        if gate.get("applicable") is False:
            client.console.item(f"{gate['name']}: Not applicable. {gate['detail']}")
        elif gate["outcome"] == "warn" or not (reasons or gate["outcome"] in ("pass", "waived")):
            client.console.item(f"{gate['name']}: {gate['detail']} {gate.get('satisfied_by', '')}")
    for line in format_check_reasons(reasons) if reasons else format_older_check(result):
        client.console.item(line)
    return EXIT_SUCCESS if result["would_pass"] is True else EXIT_FAILURE


def format_check_reasons(reasons: list[dict[str, Any]]) -> list[str]:
    stops, risks = [], []
    for reason in reasons:
        labels = {"block": reason["params"].get("gate"), "wait": "Cannot start now", "approval": ""}
        if reason["effect"] in labels:
            parts = filter(None, (labels[reason["effect"]], reason["message"]))
            stops.append({**reason, "message": ": ".join(parts)})
        elif reason["effect"] == "risk" and reason["code"] != "gate_warning":
            risks.append(f"Risk: {reason['message']}")
    return risks + format_reasons(stops)


def format_older_check(result: dict[str, Any]) -> list[str]:
    """Servers before 0.6.0 return no reasons."""
    lines = [f"Cannot start now: {text}" for text in result.get("may_begin", {}).get("reasons", ())]
    for rule in result.get("rules", ()):
        approvers = ", ".join(approver["name"] for approver in rule.get("eligible", ())) or "none"
        title = rule.get("title") or rule["name"]
        lines.append(f"{title}: needs {rule['required']}; eligible approvers: {approvers}.")
    return lines


def get_reference_digest(client: ApiClient, args: argparse.Namespace) -> str:
    """Return the digest of the one image or file to verify."""
    # An image has a colon in its last part, before the tag or in the digest.
    if not os.path.exists(args.reference) and ":" not in os.path.basename(args.reference):
        raise CommandError(
            EXIT_USAGE,
            f"The folder or file {args.reference} does not exist. Check the path. To verify an "
            "image, use IMAGE@sha256:….",
        )
    descriptions = describe_artifacts(args.reference, args, client.console)
    require_single_artifact(descriptions, "verify")
    if "definition" in descriptions[0]:
        raise CommandError(EXIT_USAGE, "verify does not support prompts or hosted models.")
    if "digest" not in descriptions[0]:
        raise CommandError(
            EXIT_USAGE,
            f"{args.reference} has no digest, and a tag can move. Use IMAGE@sha256:… to verify it.",
        )
    return str(descriptions[0]["digest"])


def handle_verify(client: ApiClient, args: argparse.Namespace) -> int:
    """Check whether an image, file or model folder is currently approved for an environment."""
    environment, is_folder = args.environment, os.path.isdir(args.reference)
    digest = "" if is_folder else get_reference_digest(client, args)
    current = client.get(f"{client.project_path}environments/{environment}/")
    if is_folder:
        name = resolve_model_name(client, args.name, "", args) if args.name else None
        digest = identify_model_folder(client, args.reference, current, name)
    client.console.result = {"digest": digest, "environment": environment, "approved": False}
    versions = client.get(f"{client.project_path}artifact-versions/", digest=digest)["results"]
    if not versions:
        raise CommandError(EXIT_FAILURE, f"{digest} is not registered in this project.")
    if any(version["barred"] for version in versions):
        raise CommandError(
            EXIT_FAILURE, f"{digest} is quarantined. See {client.url}/bars/ for the reason."
        )
    approved = (item for item in current["should_run"] if not item.get("report_only"))
    number = next((item["change_request"] for item in approved if item["digest"] == digest), None)
    reasons = []
    if number is None:
        number = find_request_by_digest(client, environment, digest)
        if number is None:
            raise CommandError(
                EXIT_FAILURE, f"No approved change request for {environment} contains {digest}."
            )
        reasons = client.get(f"change-requests/{number}/clearance/")["reasons"]
    client.console.result.update(approved=not reasons, change_request=number)
    client.console.info(
        f"CR-{number} "
        f"{'contains this digest but is not ready to deploy' if reasons else 'approves this digest'} "
        f"for {environment}."
    )
    for reason in reasons:
        client.console.item(reason)
    return EXIT_PENDING if reasons else EXIT_SUCCESS


def handle_status(client: ApiClient, args: argparse.Namespace) -> int:
    """Show the release and artifacts deployed to an environment."""
    path = f"{client.project_path}environments/{args.environment}/"
    current = client.get(path)
    client.console.result = current
    since = (
        f" since {current['since']}, by CR-{current['change_request']}"
        if current["change_request"]
        else ""
    )
    fixes = describe_manual_fixes(current)
    release = f"{'changed manually; approved: ' if fixes else ''}{current['release'] or 'nothing deployed'}"
    client.console.info(f"{args.environment}: {release}{since}")
    for line in fixes:
        client.console.item(line)
    reasons = {entry["artifact"]: entry["reason"] for entry in current.get("verification", ())}
    for item in current["should_run"]:
        line = f"{item['artifact']} {item['version']} {item['digest'][:19]}…"
        line += " Report-only, not approved." if item.get("report_only") else ""
        client.console.item(f"{line} {reasons.get(item['artifact'], '')}".rstrip())
    for warning in current["doubts"]:
        client.console.item(warning)
    if (observed := current.get("observed") or {}).get("at") and observed["why_not"]:
        client.console.item(f"The live state is unknown. {observed['why_not']}")
    if current["release"] and not current["should_run"]:
        client.console.item("Its artifacts were retired.")
    print_restrictions(client, current)
    print_failed_deployment(client, current)
    return EXIT_SUCCESS


def print_restrictions(client: ApiClient, environment: dict[str, Any]) -> None:
    """Print the warnings, and what keeps changes from starting."""
    messages = list(environment.get("warnings", ()))
    if not environment.get("report_only"):
        messages += environment.get("may_begin", {}).get("reasons", ())
        if pin := environment.get("pinned"):
            messages.append(
                f"Pinned by the rollback CR-{pin['change_request']}. Only rollbacks and emergency "
                "changes can be deployed."
            )
    for message in messages:
        client.console.item(message)


def print_failed_deployment(client: ApiClient, environment: dict[str, Any]) -> None:
    """Print the latest unsuccessful deployment, unless another has succeeded since."""
    path, name = f"{client.project_path}change-requests/", environment["name"]
    failures = [
        request
        for state in ("failed", "errored", "aborted_by_freeze")
        for request in client.get(path, environment=name, state=state)["results"]
        if request["state_since"] > (environment["since"] or "")
    ]
    if last := max(failures, key=lambda request: request["state_since"], default=None):
        client.console.result["failed_change_request"] = last["number"]
        client.console.info(
            f"The last deployment, {last['release']['version']} by {last['label']}:"
        )
        print_verdict(
            client.console, client.get(f"change-requests/{last['number']}/verdict/"), set()
        )


def handle_doctor(client: ApiClient, args: argparse.Namespace) -> int:
    """Check the connection, clock, CI system, Git history, token and project."""
    info, checkout = client.console.info, Checkout()
    info(f"Server: {client.url}")
    response = send_http_request("GET", f"{client.url}/livez", ca_file=client.ca_file)
    if response.status != 200:
        raise CommandError(
            EXIT_UNKNOWN,
            f"{client.url} returned HTTP {response.status}. Check that it is a Gatehouse server.",
        )
    if skew := measure_clock_skew(response.headers.get("date")):
        info(
            f"Clock: differs from the server by {skew:.0f} seconds. Identity tokens may be rejected."
        )
    ci = detect_ci()
    info(f"CI: {ci.name}")
    info(f"Commit: {checkout.commit or checkout.error}")
    if checkout.commit and checkout.git("rev-parse", "--is-shallow-repository") == "true":
        info("History: shallow clone. Fetch the full history so that all authors are found.")
    me = client.get("me/")
    token = me.get("token") or {}
    client.console.result = {"me": me, "ci": ci.name}
    info(
        f"Account: {me['username']}, {', '.join(token.get('scopes', ()))}, until {token.get('expires_at')}"
    )
    environments = [item["name"] for item in client.paginate(f"{client.project_path}environments/")]
    info(f"Project: {args.project}, with {', '.join(environments) or 'no environments'}")
    return EXIT_SUCCESS


def measure_clock_skew(date: str | None) -> float:
    """Return the clock difference in seconds, or 0 if it is negligible."""
    from email.utils import parsedate_to_datetime

    if not date:
        return 0.0
    skew = time.time() - parsedate_to_datetime(date).timestamp()
    return skew if abs(skew) > 10 else 0.0
