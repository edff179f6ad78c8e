"""Running the command of a deployment, with heartbeats and a final report."""

from __future__ import annotations

import argparse
import json
import os
import re
import time
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.checksums import save_checksums
from integrations.cli.src.ci import detect_ci, expand_variables
from integrations.cli.src.downloads import strip_uri_credentials
from integrations.cli.src.errors import (
    EXIT_FAILURE,
    EXIT_UNKNOWN,
    UNEXPECTED_ERRORS,
    CommandError,
    to_command_error,
)
from integrations.cli.src.output import Console
from integrations.cli.src.release_files import ReleaseFiles, UnverifiedFileError
from integrations.cli.src.reruns import fingerprint_command
from integrations.cli.src.supervisor import Supervisor

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from threading import Event


REPORT_RETRY_SECONDS = 600
"""How long to keep trying to deliver the result while Gatehouse is unavailable."""
EXIT_CANNOT_EXECUTE, EXIT_SIGNAL_BASE = 126, 128  # as in a shell
_ARTIFACT_VARIABLE = re.compile(r"GATEHOUSE_(DIGEST|IMAGE|MODEL_URI|PROMPT_URI)(_.*)?")


def build_artifact_variables(items: Sequence[Mapping[str, str]]) -> dict[str, str]:
    """Return the approved digests and references. Ambiguous variable names stay unset."""
    variables = {"GATEHOUSE_ARTIFACTS": json.dumps(items)}
    names = [re.sub(r"[^A-Z0-9]", "_", item["artifact"].upper()) for item in items]
    for index, item in enumerate(items):
        suffixes = [f"_{names[index]}"] if names.count(names[index]) == 1 else []
        for suffix in [*suffixes, ""] if len(items) == 1 else suffixes:
            variables[f"GATEHOUSE_DIGEST{suffix}"] = item["digest"]
            if item["kind"] == "image" and item["uri"]:
                repository = item["uri"].partition("@")[0]
                variables[f"GATEHOUSE_IMAGE{suffix}"] = f"{repository}@{item['digest']}"
        if item.get("reference"):
            is_only = sum(other["kind"] == item["kind"] for other in items) == 1
            for suffix in [*suffixes, ""] if is_only else suffixes:
                variables[f"GATEHOUSE_{item['kind'].upper()}_URI{suffix}"] = item["reference"]
    return variables


def run_deploy_command(
    supervisor: Supervisor, command: Sequence[str], variables: Mapping[str, str], console: Console
) -> tuple[str, int]:
    """Return the result to report and the exit status."""
    with supervisor:
        try:
            code = supervisor.run(command, variables, to_stderr=console.as_json)
        except OSError as error:
            console.warn(f"Cannot run {command[0]}: {error}")
            code = EXIT_CANNOT_EXECUTE
    # A command that handles the signal and exits with 0 may still have stopped halfway.
    if signal_number := -code if code < 0 else supervisor.received:
        return "interrupted", code if code > 0 else EXIT_SIGNAL_BASE + signal_number
    return "failed" if code else "succeeded", code


def post_claim(
    client: ApiClient,
    route: str,
    body: Mapping[str, Any],
    files: Mapping[str, Any],
    args: argparse.Namespace,
) -> Any:
    """Claim the deployment. Servers before 0.6.0 do not record the job's inputs."""
    path = f"{client.project_path}environments/{args.environment}/gate/{route}/"
    try:
        return client.post(
            path, {**body, "inputs": {"command": fingerprint_command(args), **files}}
        )
    except CommandError as error:
        if "inputs" not in error.problem.get("errors", {}):
            raise
    return client.post(path, body)


class DeploymentJob:
    """Runs the command of a claimed deployment. Reports use the claim token, which does not expire."""

    def __init__(
        self, client: ApiClient, claim: Mapping[str, Any], token: str, *, report_only: bool = False
    ) -> None:
        self.client = client
        self.claim = claim
        self.token = token
        self.report_only = report_only
        self.supervisor = Supervisor()

    def run(self, command: Sequence[str], environment: str, files: ReleaseFiles | None) -> int:
        """Run the command, report its result and return its exit status."""
        from threading import Event, Thread

        try:
            digests = files.verify() if files else {}  # an outage can delay the claim
        except UnverifiedFileError:
            self._report("failed", "A verified file changed, so the command was not run.")
            raise
        console, has_ended = self.client.console, Event()
        variables = {
            **{k: v for k, v in os.environ.items() if not _ARTIFACT_VARIABLE.fullmatch(k)},
            "GATEHOUSE_CHANGE_REQUEST": f"CR-{self.claim['change_request']}",
            "GATEHOUSE_CHANGE_KIND": self.claim["kind"],
            "GATEHOUSE_ENVIRONMENT": environment,
            "GATEHOUSE_RELEASE": self.claim["release"],
            **build_artifact_variables(self.claim["items"]),
        }
        if self.claim["kind"] == "rollback" and "GATEHOUSE_VERSION" in variables:
            variables["GATEHOUSE_VERSION"] = self.claim["release"]  # not that of the job's start
        console.info(f"Deploying {self.claim['release']} to {environment}.")
        for item in self.claim["items"]:  # the log is readable while Gatehouse is down
            address = strip_uri_credentials(item["uri"])
            console.item(f"{item['artifact']} {item['digest']} {address}".rstrip())
        Thread(target=self._send_heartbeats, args=(has_ended,), daemon=True).start()
        status, code = run_deploy_command(self.supervisor, command, variables, console)
        if files and digests and status == "succeeded" and files.args.save_checksums:
            save_checksums(digests, self.claim["release"], files.args, console)
        has_ended.set()
        log = expand_variables(detect_ci().build_url) or "the pipeline log"
        try:
            state = self._report(status, f"The command exited with status {code}. See {log}.")
        except (CommandError, *UNEXPECTED_ERRORS) as cause:
            error = to_command_error(cause)
            message = f"The command exited with status {code}, but the result was not recorded."
            is_tolerated = self.report_only and (self.client.fail_open or not error.is_outage)
            raise CommandError(
                code if is_tolerated else code or EXIT_UNKNOWN, f"{message} {error.message}"
            ) from cause
        console.result.update(
            state="deployed" if state == "succeeded" else state,
            decision="deployed" if state == "succeeded" else "failed",
            deployment=self.claim["deployment"],
            done=True,
            reasons=[],
        )
        console.info(f"The deployment {state}.")
        return code or (EXIT_FAILURE if state == "failed" else 0)

    def _send(self, status: str, comment: str = "") -> Any:
        body = json.dumps({"token": self.token, "status": status, "comment": comment}).encode()
        path = f"deployments/{self.claim['deployment']}/job-status/"
        return self.client.request("POST", path, body=body, anonymous=True).json()

    def _send_heartbeats(self, has_ended: Event) -> None:
        from signal import SIGTERM

        is_stopping = False
        # The heartbeats go on after a stop, so that a rollback waits for a command that ignores the signal.
        while not has_ended.wait(self.claim["heartbeat_seconds"]):
            try:
                response = self._send("running")
            except CommandError as error:
                self.client.console.warn(f"Heartbeat failed. {error.message}")
                continue
            if response["should_stop"] and not (is_stopping or has_ended.is_set()):
                self.client.console.warn(
                    "The deployment was stopped or has ended in Gatehouse. Stopping the command."
                )
                self.supervisor.forward(SIGTERM)
                is_stopping = True

    def _report(self, status: str, comment: str) -> str:
        deadline = time.monotonic() + (0 if self.client.fail_open else REPORT_RETRY_SECONDS)
        while True:
            try:
                return str(self._send(status, comment)["state"])
            except CommandError as error:
                # A proxy without a backend may answer 404 or redirect; only Gatehouse sends a code.
                if "code" in error.problem or time.monotonic() >= deadline:
                    raise
                self.client.console.warn(f"{error.message} Retrying.")
                time.sleep(self.claim["heartbeat_seconds"])
