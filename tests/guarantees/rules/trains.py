"""Release trains. The oracle checks stage order, bake time, pauses and start times on every clearance."""

from datetime import timedelta

from hypothesis import strategies as st

from deployments.trains.actions.advance_train import advance_train
from deployments.trains.actions.approve_members import approve_members
from deployments.trains.actions.control import (
    cancel_train,
    pause_train,
    reschedule_train,
    resume_train,
    roll_back_train,
)
from deployments.trains.actions.create_train import StageSpec, create_train
from deployments.trains.actions.members import retry_member, skip_member, start_member
from deployments.trains.models import ReleaseTrain
from deployments.trains.states import FAILED_MEMBER_STATES
from releases.models import ChangeRequest
from tests.guarantees.ledger import Approval, Request, Train
from tests.guarantees.rules.base import step
from tests.guarantees.rules.changes import ChangeRules

OPERATIONS = ["pause", "reschedule", "resume", "skip", "retry", "cancel", "keep", "roll back"]


class TrainRules(ChangeRules):
    def __init__(self, *args) -> None:
        super().__init__(*args)
        self.train_row: ReleaseTrain | None = None
        self.train: Train | None = None

    @step(
        bake_minutes=st.sampled_from([0, 30]),
        result=st.sampled_from(["succeeded", "succeeded", "failed"]),
        operations=st.lists(st.sampled_from(OPERATIONS), min_size=1, max_size=2),
    )
    def run_train(self, bake_minutes, result, operations):
        """Put the newer request first, so that the queue order alone would violate the stage order."""
        first, second = self.create_build(), self.create_build()
        numbers = [self.create_request(second), self.create_request(first)][::-1]
        if self.train_row is not None:
            self.operate_train("cancel")
        stages = [StageSpec(change_requests=[n], bake_seconds=bake_minutes * 60) for n in numbers]
        self.train_row = self.act("otto", create_train, name="Spring", stages=stages)
        self.train = Train([[number] for number in numbers], timedelta(minutes=bake_minutes))
        for number in numbers:
            self.ledger.requests[number].train = self.train
        self.approve_train("sofia", numbers)
        self.check_guarantees()
        self.deploy_next(result)
        for operation in operations:
            self.check_guarantees()
            self.operate_train(operation)

    def approve_train(self, user: str, numbers: list[int]) -> None:
        rows = ChangeRequest.objects.filter(pk__in=numbers)
        digests = dict(rows.values_list("number", "statement__digest"))
        ledger = self.ledger
        results = self.act(user, approve_members, self.train_row, statement_digests=digests)
        for result in filter(lambda result: result.approved, results or ()):
            request = ledger.requests[result.change_request]
            reviewed, roles = (
                ledger.get_reviewed_inputs(request.build),
                ledger.get_delegated_roles(user),
            )
            deletions = ledger.get_known_deletions(request.build)
            request.approvals.append(
                Approval(user, roles, reviewed, ledger.running, deleted_resources=deletions)
            )

    def operate_train(self, operation: str) -> None:
        """Try the operation as a developer, who has no permission over the members, then as an operator."""
        row, train = self.train_row, self.train
        first, starts_at = train.stages[0][-1], self.ledger.now + timedelta(minutes=50)
        action, fields, changes = {
            "pause": (pause_train, {}, {"is_held": True}),
            "resume": (resume_train, {}, {"is_held": False}),
            "reschedule": (reschedule_train, {"starts_at": starts_at}, {"starts_at": starts_at}),
            "skip": (skip_member, {"change_request": first}, {"skipped": train.skipped | {first}}),
            "retry": (
                retry_member,
                {"change_request": first},
                {"skipped": train.skipped | {first}},
            ),
            "cancel": (cancel_train, {}, {"is_held": True}),
            "keep": (cancel_train, {"keep_existing": True}, {"is_held": True}),
            "roll back": (roll_back_train, {"reason": "Errors."}, {"is_held": True}),
        }[operation]
        is_applied = self.act("tom", action, row, **fields)
        self.check(["G3: no permission over the members"] * bool(is_applied), operation)
        if self.act("otto", action, row, **fields):
            vars(train).update(changes)
            self.record_train_requests()
            if operation == "keep":
                self.start_kept_requests()

    def start_kept_requests(self) -> None:
        """Try the last stage first, so that a start out of order would be noticed."""
        for stage in reversed(self.train.stages):
            self.check_guarantees()
            fields = {"change_request": stage[0]}
            is_started = self.act("tom", start_member, self.train_row, **fields)
            self.check(["G3: no permission to deploy"] * bool(is_started), "start")
            if self.act("otto", start_member, self.train_row, **fields):
                ended = self.train_row.members.filter(
                    change_request__state__in=FAILED_MEMBER_STATES
                )
                self.train.skipped |= set(ended.values_list("change_request", flat=True))
                self.train.started |= {stage[0]}

    def run_workers_and_approve(self) -> None:
        if self.train_row is not None:
            advance_train(self.train_row.pk)
            self.record_train_requests()
        super().run_workers_and_approve()

    def record_train_requests(self) -> None:
        """Add the retries and rollbacks that the train has submitted for its operator."""
        members = self.train_row.members.select_related("change_request", "rollback")
        for row in (row for member in members for row in (member.change_request, member.rollback)):
            if row is None or row.number in self.ledger.requests:
                continue
            released = next(other for other in self.releases if other.release.pk == row.release_id)
            request = Request(
                released.build, released.version.version, row.kind, "otto", released.creator
            )
            self.ledger.requests[row.number] = request
            if row.kind == "promotion":
                request.train = self.train
                self.train.stages[0].append(row.number)
