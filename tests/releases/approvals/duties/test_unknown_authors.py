"""Requests blocked by an unknown author, and the starting commit of an old repository."""

import pytest

from catalog.actions.add_identity import add_identity
from catalog.actions.create_service_account import create_service_account
from catalog.actions.create_user import create_user
from catalog.actions.register_artifact_version import register_artifact_version
from catalog.errors import Conflict, InvalidInput
from releases.errors import SelfApproval
from tests.releases.approvals.duties.helpers import approve_as
from tests.releases.scenario import digest

pytestmark = pytest.mark.core

STRICT = {"unknown_authors": "block"}
DANA, TOM, FORMER = ({"email": f"{name}@example.com"} for name in ("dana", "tom", "former"))


@pytest.mark.slow
@pytest.mark.parametrize("account", ["bot", "person"])
def test_new_address_unblocks_requests_without_a_sweep(shared_scene, live_worker, account):
    scene = shared_scene
    scene.use_policy(separation_of_duties=STRICT)
    bot = create_service_account(scene.project, username="renovate", by=scene.admin).user
    request = scene.request(scene.release(scene.version(authors=[FORMER])))
    assert live_worker.wait_until_idle()
    assert request.state == "blocked"
    if account == "bot":
        add_identity(bot, kind="email", value=FORMER["email"], by=scene.admin)
    else:
        create_user(username="former", full_name="Former", email=FORMER["email"], by=scene.admin)
    assert live_worker.wait_until_idle()
    request.refresh_from_db()
    assert request.state == "awaiting_approval"


def register(scene, label="1", **fields):
    defaults = {
        "artifact": "api",
        "kind": "image",
        "repository": "https://example.com/acme/api",
        "commit": label * 40,
        "authors": [DANA],
        "starting_commit": "a" * 40,
        "earlier_authors": [FORMER, TOM],
    }
    version, _ = register_artifact_version(
        scene.project, version=label, digest=digest(label), **(defaults | fields), by=scene.ci
    )
    return version


def test_former_author_does_not_block_and_known_authors_stay_excluded(scene):
    scene.use_policy(separation_of_duties=STRICT)
    request = scene.request(scene.release(register(scene)))
    assert request.state == "awaiting_approval"
    for author in (scene.dana, scene.tom):
        with pytest.raises(SelfApproval, match="authored a commit"):
            approve_as(request, author)


def test_former_author_does_not_block_a_later_version_either(scene):
    scene.use_policy(separation_of_duties=STRICT)
    register(scene)
    later = register(scene, "2", starting_commit="", earlier_authors=[], authors_since="1" * 40)
    assert scene.request(scene.release(later)).state == "awaiting_approval"


def test_unknown_author_after_the_starting_commit_blocks(scene):
    scene.use_policy(separation_of_duties=STRICT)
    assert scene.request(scene.release(register(scene, authors=[FORMER]))).state == "blocked"


def test_starting_commit_cannot_move(scene):
    register(scene)
    with pytest.raises(Conflict) as error:
        register(scene, "2", artifact="renamed", starting_commit="b" * 40)
    assert error.value.extra == {"starting_commit": "a" * 40}


@pytest.mark.parametrize(
    "fields",
    [
        {"starting_commit": ""},
        {"starting_commit": "1" * 40},
        {"authors": []},
        {"authors": [{**FORMER, "before_start": "true"}]},
        {"earlier_authors": [{"email": "no address"}]},
    ],
)
def test_invalid_starting_commit_is_rejected(scene, fields):
    with pytest.raises(InvalidInput):
        register(scene, **fields)
