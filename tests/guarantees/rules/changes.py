"""Builds, evidence, requests of every kind, and the decisions about them."""

import io
import json
from dataclasses import dataclass
from datetime import timedelta

from hypothesis import strategies as st

from catalog.actions.register_artifact_version import register_artifact_version
from catalog.models import ArtifactVersion, Bar
from releases.actions.add_evidence import add_evidence
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_release import create_release
from releases.actions.reject import reject
from releases.actions.remove_quarantine import remove_quarantine
from releases.actions.revoke_waiver import revoke_waiver
from releases.actions.submit import submit
from releases.actions.waive import waive_gate
from releases.actions.withdraw import withdraw
from releases.models import ChangeRequest, Release
from releases.models import Waiver as WaiverRow
from tests import factories
from tests.guarantees.company import CI
from tests.guarantees.ledger import Build, Report, Request, Waiver
from tests.guarantees.oracle import ARTIFACT, MAX_SCAN_AGE
from tests.guarantees.rules.base import INDEXES, USERS, pick, step
from tests.guarantees.rules.deployment import DeploymentRules, get_commit
from tests.releases.risks.acceptance.team import CACHE, DATABASE, plan

MAX_OPEN_REQUESTS = 2
"""Each costs an evaluation per step. The oldest is withdrawn to make room."""

BUILDERS = st.sampled_from([CI, CI, "sam", "priya"])
REQUESTERS = st.sampled_from([CI, "priya", "sam", "otto"])
LABELS = st.sampled_from(["1.0.{}-rc.1", "1.0.{}", "1.{}.0", "{:07}"])
CVES = ["CVE-2099-0001", "CVE-2099-0002"]
PROBLEMS = st.sampled_from([CVES, CVES[1:], CVES[:1], []]).map(frozenset)


@dataclass(frozen=True)
class ReleasedBuild:
    build: Build
    version: ArtifactVersion
    release: Release
    creator: str


def build_junit(problems) -> bytes:
    failures = "".join(
        f'<testcase name="{name}"><failure/></testcase>' for name in sorted(problems)
    )
    return f'<testsuite name="unit"><testcase name="ok"/>{failures}</testsuite>'.encode()


def build_scan(problems) -> bytes:
    package = {"PkgName": "kettle", "InstalledVersion": "1.0.0", "Severity": "CRITICAL"}
    result = {
        "Target": "package-lock.json",
        "Class": "lang-pkgs",
        "Type": "npm",
        "Packages": [{"Name": "kettle", "Version": "1.0.0"}],
        "Vulnerabilities": [{"VulnerabilityID": name, **package} for name in sorted(problems)],
    }
    scan = {"SchemaVersion": 2, "ArtifactName": "api", "ArtifactType": "filesystem"}
    return json.dumps({**scan, "Results": [result]}).encode()


FORMATS = {"tests": ("junit", build_junit), "scan": ("vulnerabilities", build_scan)}


class ChangeRules(DeploymentRules):
    artifact_kind = "image"

    def __init__(self, *args) -> None:
        super().__init__(*args)
        self.releases: list[ReleasedBuild] = []

    def create_build(self, label="1.0.{}", author="tom", creator=CI, cves=frozenset()):
        released = self.release_build(Build(next(self.sequence), author), label, creator)
        self.upload(CI, released, "tests", frozenset())
        self.upload(CI, released, "scan", cves)
        return released

    def describe_content(self, build: Build) -> dict[str, str]:
        digest = factories.digest(str(build.number))
        return {
            "kind": self.artifact_kind,
            "digest": digest,
            "uri": f"registry.example.com/{ARTIFACT}",
        }

    def release_build(self, build: Build, label: str, creator: str) -> ReleasedBuild:
        label = label.format(next(self.sequence))
        project = self.company.project
        version, _ = register_artifact_version(
            project,
            artifact=ARTIFACT,
            version=label,
            **self.describe_content(build),
            repository="https://git.example.com/payments/api",
            commit=get_commit(build),
            authors=[{"name": build.author, "email": f"{build.author}@example.com"}],
            by=self.company.users[CI],
        )
        release = self.act(
            creator, create_release, project, version=label, artifact_versions=[version.pk]
        )
        self.ledger.registered.append(build)
        self.releases.append(ReleasedBuild(build, version, release, creator))
        return self.releases[-1]

    def upload(
        self, user: str, released: ReleasedBuild, gate: str, problems: frozenset[str]
    ) -> None:
        kind, build_report = FORMATS[gate]
        # The padding makes each run of the check a different file.
        stream = io.BytesIO(build_report(problems) + b" " * next(self.sequence))
        if self.act(user, add_evidence, released.version, kind=kind, name=gate, stream=stream):
            self.log(f"  with {sorted(problems)}")
            released.build.reports[gate] = Report(problems, user, self.ledger.now)

    def create_request(self, released: ReleasedBuild, kind="promotion", user=CI) -> int | None:
        for number in self.get_open_requests()[: -MAX_OPEN_REQUESTS + 1]:
            self.act("otto", withdraw, number)
        fields = {"kind": kind, "reason": "Ship it."}
        fields |= {"incident": "INC-1"} if kind == "emergency" else {}
        result = self.act(user, submit, released.release, self.environment, **fields)
        if result is None:
            return None
        self.log(f"  is CR-{result.number} for build {released.build.number}")
        label = released.version.version
        self.ledger.requests[result.number] = Request(
            released.build, label, kind, user, released.creator
        )
        return result.number

    def get_released_build(self, number: int) -> ReleasedBuild:
        label = self.ledger.requests[number].label
        return next(released for released in self.releases if released.version.version == label)

    @step(
        label=LABELS,
        author=st.sampled_from(["tom", "sam"]),
        creator=BUILDERS,
        requester=REQUESTERS,
        kind=st.sampled_from(["promotion"] * 5 + ["rollback"]),
    )
    def request_new_build(self, label, author, creator, requester, kind):
        self.create_request(self.create_build(label, author, creator), kind, requester)

    @step(requester=REQUESTERS, author=st.sampled_from(["tom", "otto"]))
    def request_emergency(self, requester, author):
        self.create_request(self.create_build(author=author), "emergency", requester)

    @step(requester=REQUESTERS, is_relabelled=st.booleans())
    def request_rollback(self, requester, is_relabelled):
        """Request a rollback to each previously deployed build, newest first, until one is accepted."""
        for released in self.releases[::-1]:
            is_known = any(earlier.build is released.build for earlier in self.ledger.deployed)
            if is_known and released.build is not self.ledger.running:
                candidate = (
                    self.release_build(released.build, "0.9.{}", CI) if is_relabelled else released
                )
                if self.create_request(candidate, "rollback", requester):
                    return

    @step(index=INDEXES, is_relabelled=st.booleans())
    def request_existing_build(self, index, is_relabelled):
        """Prefer content that was rolled back or rejected."""
        bad = self.ledger.rolled_back | self.ledger.rejected
        candidates = [released for released in self.releases if released.build in bad]
        released = pick(candidates or self.releases, index)
        self.create_request(
            self.release_build(released.build, "1.0.{}", CI) if is_relabelled else released
        )

    @step(
        requester=REQUESTERS,
        waivers=st.permutations(["sam", "sofia", "rashid"]),
        hours=st.sampled_from([2, 200]),
        rescan=PROBLEMS | st.none(),
    )
    def request_vulnerable_build(self, requester, waivers, hours, rescan=None):
        released = self.create_build(cves=frozenset(CVES[:1]))
        if number := self.create_request(released, user=requester):
            delegates = [delegation.delegate for delegation in self.ledger.delegations]
            any(self.waive(user, number, "scan", hours) for user in [*delegates, *waivers])
            if rescan is not None:
                self.upload(CI, released, "scan", rescan)

    @step(
        index=st.integers(0, 1),
        user=st.sampled_from(["sofia", CI, "sam"]),
        gate=st.sampled_from(["scan", "scan", "tests"]),
        problems=PROBLEMS,
    )
    def rerun_check(self, index, user, gate, problems):
        if number := pick(self.get_open_requests(), index):
            self.upload(user, self.get_released_build(number), gate, problems)

    @step(
        index=st.integers(0, 1), deleted=st.sampled_from([[DATABASE], [CACHE], [CACHE, DATABASE]])
    )
    def upload_late_plan(self, index, deleted):
        if number := pick(self.get_open_requests(), index):
            released = self.get_released_build(number)
            stream = io.BytesIO(json.dumps(plan(*deleted)).encode() + b" " * next(self.sequence))
            assert self.act(CI, add_evidence, released.version, name="plan", stream=stream)
            released.build.deleted_resources = frozenset(deleted)

    @step(index=INDEXES, user=USERS, gate=st.sampled_from(["scan", "tests"]))
    def waive_gate(self, index, user, gate):
        if number := pick(self.get_open_requests(), index):
            self.waive(user, number, gate, hours=200)

    def waive(self, user: str, number: int, gate: str, hours: int) -> bool:
        """Waive the gate in each policy that has it."""
        ledger, request = self.ledger, self.ledger.requests[number]
        expires_at = ledger.now + timedelta(hours=hours)
        names = [gate, *(f"{policy.name}/{gate}" for policy in ledger.policies[1:])]
        fields = {"reason": "Not reachable.", "expires_at": expires_at}
        if not [name for name in names if self.act(user, waive_gate, number, gate=name, **fields)]:
            return False
        report = request.build.reports.get(gate)
        is_expired = gate == "scan" and ledger.now - report.uploaded_at > MAX_SCAN_AGE
        problems = None if is_expired else report.problems
        roles = ledger.get_delegated_roles(user)
        request.waivers.append(Waiver(user, roles, gate, problems, expires_at))
        return True

    @step(
        index=INDEXES, action=st.sampled_from(["approve", "reject", "withdraw", "end"]), user=USERS
    )
    def decide(self, index, action, user):
        """Attempt a decision as any user, whether or not they are an eligible approver."""
        number = pick(self.get_open_requests(), index)
        if number is None:
            return
        change_request, request = ChangeRequest.objects.get(pk=number), self.ledger.requests[number]
        fields = {"statement_digest": change_request.statement.digest, "comment": "No."}
        if action == "approve":
            self.approve(user, change_request)
        elif action == "withdraw":
            request.is_closed = bool(self.act(user, withdraw, number))
        elif action == "end":
            for waiver in WaiverRow.objects.filter(change_request=number):
                self.act("selin", revoke_waiver, waiver, reason="It is reachable.")
            request.waivers.clear()
        elif self.act("selin", reject, number, **fields):
            request.is_closed = True
            self.ledger.rejected.add(request.build)

    @step(index=INDEXES)
    def toggle_quarantine(self, index):
        released = pick(self.releases, index)
        if released is None:
            return
        if quarantine := Bar.objects.active().filter(digest=released.version.digest).first():
            assert self.act("selin", remove_quarantine, quarantine, reason="A false positive.")
            self.ledger.quarantined.remove(released.build)
        else:
            assert self.act("selin", add_quarantine, released.version, reason="It corrupts data.")
            self.ledger.quarantined.add(released.build)
