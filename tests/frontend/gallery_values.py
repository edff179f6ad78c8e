"""Sample data for the component gallery."""

import functools
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace as Thing
from typing import Any

from django import forms

from catalog.templatetags.status_styles import STATUS_STYLES, get_status_style

NOW = datetime.now(UTC) - timedelta(hours=3)
DIGEST = "sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"
OTHER = "sha256:5e884898da28047151d0e56f8dc6292773603d0d6aabbdd62a11ef721d1542d8"
POLICY = """gates:
  - name: All tests pass
    when: evidence.junit.failures == 0
approvals:
  - rule: Security
    required: 1
"""
STATES = list(STATUS_STYLES)


class Decision(forms.Form):
    statement_digest = forms.CharField(widget=forms.HiddenInput, initial=DIGEST)
    comment = forms.CharField(
        widget=forms.Textarea(attrs={"rows": 3}),
        required=False,
        help_text="Required to reject, optional to approve.",
    )


class Filter(forms.Form):
    q = forms.CharField(
        label="Search", required=False, widget=forms.TextInput(attrs={"type": "search"})
    )
    project = forms.ChoiceField(
        choices=[("", "All projects"), ("payments", "Payments")], required=False
    )
    since = forms.DateField(required=False, widget=forms.DateInput(attrs={"type": "date"}))


class Account(forms.Form):
    name = forms.SlugField(help_text="Lowercase letters, digits and hyphens.")
    kind = forms.ChoiceField(choices=[("ci", "CI"), ("sync", "Sync")])
    scopes = forms.MultipleChoiceField(
        choices=[("evidence", "Upload evidence"), ("release", "Create releases")],
        widget=forms.CheckboxSelectMultiple,
    )
    expires = forms.BooleanField(label="Expires after 90 days", required=False)


def decision() -> Thing:
    return Thing(
        may_decide=True,
        form=Decision(),
        approve_url="/approve/",
        reject_url="/reject/",
        statement_digest=DIGEST,
        approver_groups=["Security"],
    )


def change_request() -> dict[str, Any]:
    return {
        "crumbs": [("Projects", "/"), ("Payments", "/"), ("production", "/")],
        "phases": [
            Thing(name="Submitted", state="done", detail="09:12"),
            Thing(name="Checks", state="done", detail="5 of 5 pass"),
            Thing(name="Approvals", state="current", detail="2 of 4 approvals"),
            Thing(name="Deploy", state="waiting"),
            Thing(name="Verify", state="waiting"),
        ],
        "blocking": [
            "No coverage report for payments-api 4.12.0. Upload one to this artifact version.",
            "Security needs 1 more approval: Ada Nwosu or Tom Berger.",
        ],
        "rows": [
            Thing(
                name="payments-api",
                kind="image",
                change="changed",
                old=OTHER,
                new=DIGEST,
                old_detail="4.11.2",
                new_detail="4.12.0",
                is_digest=True,
                url="/",
            ),
            Thing(
                name="payments-worker",
                kind="image",
                change="unchanged",
                old=OTHER,
                new=OTHER,
                old_detail="4.11.2",
                new_detail="4.11.2",
                is_digest=True,
                url="/",
            ),
            Thing(
                name="receipt-renderer",
                kind="image",
                change="added",
                old="",
                new=DIGEST,
                new_detail="1.0.0",
                is_digest=True,
                url="/",
            ),
            Thing(
                name="Coverage",
                kind="metric",
                change="changed",
                old="84.1 %",
                new="86.7 %",
                new_detail="up 2.6 points",
            ),
            Thing(name="fraud-score", kind="model", change="removed", old="version 12", new=""),
        ],
        "gates": [
            Thing(
                name="Coverage is at least 80%",
                outcome="inconclusive",
                detail="No coverage report for payments-api 4.12.0.",
                remedy="Upload a coverage report for this version.",
                expression="evidence.coverage.line_rate >= 0.80",
            ),
            Thing(
                name="No critical findings",
                outcome="fail",
                detail="The scan found 1 critical finding: CVE-2026-1187 in libxml2.",
                remedy="Fix the vulnerability, or request a waiver from Risk.",
                evidence_url="/",
                evidence_label="Trivy report",
            ),
            Thing(
                name="Verified in staging",
                outcome="pass",
                detail="This release has run in staging since 20 November.",
                evidence_url="/",
                evidence_label="CR-9",
            ),
            Thing(
                name="Licenses are allowed",
                outcome="waived",
                detail="GPL-3.0 in receipt-renderer.",
                waived_by="Ines Okafor",
                waived_until=NOW + timedelta(days=20),
            ),
            Thing(
                name="All tests pass",
                outcome="pass",
                detail="1,284 tests passed, 0 failed, 3 were skipped.",
                evidence_url="/",
                evidence_label="JUnit report",
            ),
        ],
        "rules": [
            Thing(
                name="Engineering",
                required=2,
                given=2,
                missing=0,
                sentence="2 approvals from Engineering",
                signatures=[
                    Thing(
                        name="Jonas Falk",
                        decision="approved",
                        created_at=NOW,
                        comment="Reviewed the acquirer client changes. The retry budget is correct.",
                    ),
                    Thing(name="Priya Raman", decision="approved", created_at=NOW),
                ],
            ),
            Thing(
                name="Security",
                required=1,
                given=0,
                missing=1,
                eligible=["Ada Nwosu", "Tom Berger"],
                signatures=[
                    Thing(
                        name="Tom Berger",
                        decision="approved",
                        created_at=NOW,
                        invalidation_reason="The scan report changed after this approval.",
                    ),
                ],
                excluded=[
                    Thing(name="Marta Lindqvist", reason="Requested this change."),
                    Thing(name="Sam Ortiz", reason="Authored commit 4fe21c0 in this release."),
                ],
            ),
            Thing(name="Product owner", required=1, given=0, missing=1, eligible=[]),
        ],
        "steps": [
            Thing(name="Lock the environment", state="done", seconds=1, detail=""),
            Thing(
                name="Apply the manifests",
                state="done",
                seconds=4,
                detail="2 workloads in payments-prod",
            ),
            Thing(
                name="Wait for the rollout",
                state="running",
                seconds=41,
                detail="payments-api: 2 of 3 pods ready",
            ),
            Thing(name="Verify by digest", state="waiting", seconds=None, detail=""),
        ],
        "entries": [
            Thing(
                sentence="Marta Lindqvist requested deployment of payments 4.12.0 to production.",
                when=NOW,
                state="submitted",
                actor="Marta Lindqvist",
                url="/",
                number=4181,
                seal="sealed",
            ),
            Thing(
                sentence="Five gates were evaluated: 3 passed, 2 failed.",
                when=NOW,
                state="blocked",
                actor="Gatehouse",
                url="/",
                number=4182,
                seal="sealed",
            ),
            Thing(
                sentence="Jonas Falk approved for Engineering.",
                when=NOW,
                state="approved",
                detail="Reviewed the acquirer client changes. The retry budget is correct.",
                url="/",
                number=4186,
                seal="recorded",
            ),
        ],
        "decision": decision(),
    }


def inbox() -> dict[str, Any]:
    row = functools.partial(
        Thing,
        url="/",
        when=NOW,
        requested_by="Marta Lindqvist",
        requested_by_kind="person",
        risk="",
        kind="promotion",
        reason="Add refunds.",
    )
    return {
        "tabs": [
            Thing(label="For you", url="/", is_current=True, count=2),
            Thing(label="Your requests", url="/", is_current=False, count=1),
            Thing(label="All open", url="/", is_current=False, count=None),
        ],
        "requests": [
            row(
                label="CR-12",
                state="awaiting_approval",
                project="Payments",
                release="4.12.0",
                environment="production",
                ask="Needs your approval for Security.",
                risk="high",
            ),
            row(
                label="CR-14",
                state="awaiting_approval",
                project="Credit scoring",
                release="2026.11.3",
                environment="staging",
                ask="Needs your approval for Risk and compliance.",
                kind="emergency",
            ),
            row(
                label="CR-15",
                state="blocked",
                project="Payments",
                release="4.13.0-rc.1",
                environment="staging",
                ask="No coverage report for payments-api 4.13.0-rc.1.",
                requested_by="ci-payments",
                requested_by_kind="service",
            ),
            row(
                label="CR-11",
                state="deploying",
                project="Payments",
                release="4.11.3",
                environment="dev",
                ask="",
            ),
        ],
    }


def project() -> dict[str, Any]:
    run = functools.partial(Thing, digest=DIGEST, is_approved=True)
    card = functools.partial(
        Thing,
        url="/",
        release_url="/",
        since=NOW - timedelta(days=4),
        notices=[],
        open_requests=[],
        action_url="",
        action_label="",
    )
    return {
        "crumbs": [("Projects", "/")],
        "tabs": [
            Thing(label="Environments", url="/", is_current=True, count=None),
            Thing(label="Releases", url="/", is_current=False, count=18),
            Thing(label="Artifacts", url="/", is_current=False, count=4),
            Thing(label="Members", url="/", is_current=False, count=14),
        ],
        "environments": [
            card(
                name="dev",
                tier="Development",
                release="4.13.0",
                badge=get_status_style("as_approved"),
                artifacts=[
                    run(name="payments-api", version="4.13.0"),
                    run(name="payments-worker", version="4.13.0"),
                ],
                action_url="/",
                action_label="Promote 4.13.0 to staging",
            ),
            card(
                name="staging",
                tier="Staging",
                release="4.12.0",
                badge=get_status_style("astray"),
                artifacts=[
                    run(name="payments-api", version="4.12.0"),
                    run(name="payments-worker", version="unknown", digest=OTHER, is_approved=False),
                ],
                notices=[
                    Thing(
                        tone="bad",
                        text="payments-worker has been running an unapproved image since 11:02.",
                        title="",
                        icon="",
                    )
                ],
            ),
            card(
                name="production",
                tier="Production",
                release="4.11.2",
                badge=get_status_style("as_approved"),
                artifacts=[run(name="payments-api", version="4.11.2")],
                notices=[
                    Thing(
                        tone="warn",
                        title="Frozen until Monday 08:00",
                        text="Year-end close. Contact Ines Okafor.",
                        icon="snowflake",
                    )
                ],
                open_requests=[Thing(label="CR-12 to 4.12.0", url="/", state="awaiting_approval")],
            ),
            card(
                name="disaster-recovery",
                tier="Production",
                release="",
                release_url="",
                since=None,
                badge=get_status_style("empty"),
                artifacts=[],
            ),
        ],
        "releases": [
            Thing(
                version="4.13.0", digest=DIGEST, by="ci-payments", kind="service", state="sealed"
            ),
            Thing(
                version="4.12.0",
                digest=OTHER,
                by="Marta Lindqvist",
                kind="person",
                state="deployed",
            ),
        ],
    }


def parts() -> dict[str, Any]:
    return {
        "states": STATES,
        "digest": DIGEST,
        "evidence": [
            Thing(
                name="JUnit report",
                kind="junit",
                outcome="pass",
                sha256=DIGEST,
                received_at=NOW,
                received_from="ci-payments",
                parser="junit 1",
                facts=[
                    ("tests", "1284"),
                    ("failures", "0"),
                    ("skipped", "3"),
                    ("duration", "4 min 12 s"),
                ],
                download_url="/",
            ),
            Thing(
                name="",
                kind="metrics",
                outcome="error",
                sha256=OTHER,
                received_at=NOW,
                received_from="ci-payments",
                problem="The report is not valid JSON: unexpected end after 18 bytes.",
                valid_until=NOW,
                is_expired=True,
            ),
        ],
        "filter_form": Filter({"q": "approved"}),
        "wrong_form": Account({"name": "No Good", "kind": "ci"}),
        "code": POLICY,
    }


class SignInForm(forms.Form):
    login = forms.CharField(label="Username or email")
    password = forms.CharField(
        widget=forms.PasswordInput(attrs={"autocomplete": "current-password"})
    )
    remember = forms.BooleanField(label="Keep me signed in on this device", required=False)


def navigation() -> Thing:
    places = [
        ("Inbox", "inbox"),
        ("Dashboard", "layout-dashboard"),
        ("Changes", "git-pull-request"),
        ("Models", "brain"),
        ("Findings", "eye"),
        ("Calendar", "calendar"),
        ("Insights", "chart-line"),
        ("Audit", "history"),
        ("Settings", "settings"),
    ]
    return Thing(
        main=[
            Thing(label=label, icon=icon, url="/", is_current=not position, is_inbox=not position)
            for position, (label, icon) in enumerate(places)
        ],
        pending_count=2,
        search_url="/search/",
        search_term="",
        account=Thing(
            name="Ada Nwosu",
            username="ada.nwosu",
            items=[
                Thing(
                    label="Change password", icon="key", url="/", is_current=False, is_inbox=False
                )
            ],
            logout_url="/logout/",
        ),
    )
