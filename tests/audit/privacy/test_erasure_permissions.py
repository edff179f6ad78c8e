"""An erasure needs two users and is blocked by a legal hold."""

import pytest
from django.db import IntegrityError, transaction

from audit.models import Event
from audit.privacy.models import Erasure
from audit.reading.descriptions import attach_descriptions
from catalog.actions.confirm_erasure import confirm_erasure
from catalog.actions.erase_user import erase_user
from catalog.actions.place_legal_hold import place_legal_hold
from catalog.actions.release_legal_hold import release_legal_hold
from catalog.actions.request_erasure import request_erasure
from catalog.actions.withdraw_erasure import withdraw_erasure
from catalog.errors import AlreadyExists, InvalidInput, InvalidState, NotPermitted, UnderLegalHold
from catalog.models import User
from tests import factories

pytestmark = pytest.mark.django_db


def descriptions():
    return [event.sentence for event in attach_descriptions(Event.objects.order_by("pk"))]


class TestPermissions:
    def test_request_confirm_and_withdraw_require_permission(self, world, officers):
        vera, _ = officers
        erasure = request_erasure(world.tom, basis="withdrawn", by=vera)
        with pytest.raises(NotPermitted, match="permission to manage erasures"):
            request_erasure(world.sofia, basis="withdrawn", by=world.tom)
        with pytest.raises(NotPermitted, match="permission to manage erasures"):
            confirm_erasure(erasure.pk, by=world.tom)
        with pytest.raises(NotPermitted, match="permission to manage erasures"):
            withdraw_erasure(erasure.pk, by=world.tom)

    def test_requester_cannot_confirm_even_as_superuser(self, world):
        admin = factories.admin()
        erasure = request_erasure(world.tom, basis="withdrawn", by=admin)
        with pytest.raises(NotPermitted, match="an erasure that you requested"):
            confirm_erasure(erasure.pk, by=admin)
        assert Erasure.objects.get().state == "requested"

    def test_database_rejects_same_requester_and_confirmer(self, world):
        admin = factories.admin()
        erasure = request_erasure(world.tom, basis="withdrawn", by=admin)
        with pytest.raises(IntegrityError, match="takes_two"), transaction.atomic():
            Erasure.objects.filter(pk=erasure.pk).update(confirmed_by=admin)

    def test_user_cannot_request_or_confirm_own_erasure(self, officers):
        vera, dora = officers
        with pytest.raises(InvalidInput, match="own account"):
            request_erasure(vera, basis="withdrawn", by=vera)
        erasure = request_erasure(vera, basis="withdrawn", by=dora)
        with pytest.raises(NotPermitted, match="concerns your own data"):
            confirm_erasure(erasure.pk, by=vera)

    def test_only_superuser_can_erase_superuser(self, officers):
        with pytest.raises(NotPermitted, match="superuser"):
            request_erasure(factories.admin(), basis="withdrawn", by=officers[0])

    def test_unknown_legal_basis_is_rejected(self, world, officers):
        with pytest.raises(InvalidInput, match="Choose one of"):
            request_erasure(world.tom, basis="because", by=officers[0])

    def test_duplicate_request_is_rejected(self, world, officers):
        request_erasure(world.tom, basis="withdrawn", by=officers[0])
        with pytest.raises(AlreadyExists, match="already"):
            request_erasure(world.tom, basis="withdrawn", by=officers[1])

    def test_withdrawn_erasure_does_not_run(self, world, officers):
        vera, dora = officers
        erasure = request_erasure(world.tom, basis="withdrawn", by=vera)
        confirm_erasure(erasure.pk, by=dora)
        withdraw_erasure(erasure.pk, by=vera)
        assert erase_user(erasure.pk).state == "withdrawn"
        assert User.objects.get(username="tom").is_active
        with pytest.raises(InvalidState, match="withdrawn"):
            confirm_erasure(erasure.pk, by=dora)

    def test_unconfirmed_erasure_does_not_run(self, world, officers):
        erasure = request_erasure(world.tom, basis="withdrawn", by=officers[0])
        assert erase_user(erasure.pk).state == "requested"
        assert User.objects.get(username="tom").is_active


class TestHolds:
    def test_hold_requires_permission_reason_and_existing_target(self, world, officers):
        with pytest.raises(NotPermitted, match="permission to manage erasures"):
            place_legal_hold(kind="subject", about="tom", reason="x", by=world.tom)
        for overrides, match in (
            ({"about": "nobody"}, "No account has"),
            ({"reason": " "}, "Enter a reason"),
            ({"kind": "planet"}, "Choose one of"),
            ({"kind": "project", "about": "x"}, "No project has"),
            ({"kind": "change_request", "about": "CR-77"}, "No change request has"),
            ({"kind": "change_request", "about": "twelve"}, "No change request has"),
        ):
            arguments = {"kind": "subject", "about": "tom", "reason": "x", **overrides}
            with pytest.raises(InvalidInput, match=match):
                place_legal_hold(**arguments, by=officers[0])

    def test_hold_on_user_blocks_request_and_confirmation(self, world, officers):
        vera, dora = officers
        erasure = request_erasure(world.tom, basis="withdrawn", by=vera)
        hold = place_legal_hold(kind="subject", about="tom", reason="Matter 12/26.", by=vera)
        with pytest.raises(UnderLegalHold, match="under a legal hold since"):
            confirm_erasure(erasure.pk, by=dora)
        with pytest.raises(UnderLegalHold, match="Remove the hold"):
            request_erasure(User.objects.get(username="tom"), basis="withdrawn", by=dora)
        release_legal_hold(hold.pk, by=dora)
        confirm_erasure(erasure.pk, by=dora)
        assert erase_user(erasure.pk).state == "erased"

    def test_hold_on_project_or_change_request_covers_participants(self, world, officers):
        deployed = world.deployed()
        vera, _ = officers
        for kind, about in (("project", "payments"), ("change_request", deployed.label)):
            hold = place_legal_hold(kind=kind, about=about, reason="Matter 13/26.", by=vera)
            with pytest.raises(UnderLegalHold):
                request_erasure(world.sofia, basis="withdrawn", by=vera)
            outsider = factories.person("zoe")
            withdrawn = request_erasure(outsider, basis="withdrawn", by=vera)
            withdraw_erasure(withdrawn.pk, by=vera)
            release_legal_hold(hold.pk, by=vera)

    def test_hold_placed_after_confirmation_delays_erasure(self, world, officers):
        vera, dora = officers
        erasure = request_erasure(world.tom, basis="withdrawn", by=vera)
        confirm_erasure(erasure.pk, by=dora)
        hold = place_legal_hold(kind="subject", about="tom", reason="Matter 12/26.", by=vera)
        waiting = erase_user(erasure.pk)
        assert waiting.state == "confirmed"
        assert "legal hold" in waiting.waits_for
        release_legal_hold(hold.pk, by=vera)
        assert erase_user(erasure.pk).state == "erased"

    def test_placing_and_releasing_record_events_and_release_is_idempotent(self, world, officers):
        vera, dora = officers
        hold = place_legal_hold(kind="project", about="payments", reason="Matter 12/26.", by=vera)
        release_legal_hold(hold.pk, by=dora)
        release_legal_hold(hold.pk, by=dora)
        assert [s for s in descriptions() if "legal hold" in s] == [
            f"{vera.display_name} placed a legal hold on the project payments: Matter 12/26.",
            f"{dora.display_name} removed the legal hold on the project payments.",
        ]
