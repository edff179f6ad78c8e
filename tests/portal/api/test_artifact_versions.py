import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from tests import factories


def register(world, body):
    return world.ci.post(world.at("artifact-versions/"), body)


def test_registration_is_idempotent_and_rejects_different_digest(world):
    body = world.version_body()
    first = register(world, body)
    assert first.status_code == 201
    assert first.json()["source"]["authors"] == body["source"]["authors"]
    assert first.json()["registered_by"] == "payments-ci"
    repeated = register(world, body)
    assert (repeated.status_code, repeated.json()) == (200, first.json())
    moved = register(world, body | {"digest": factories.digest("moved")})
    assert (moved.status_code, moved.json()["code"]) == (409, "digest_conflict")
    assert moved.json()["registered_digest"] == body["digest"]


def test_source_metadata_is_immutable(world):
    body = world.version_body()
    register(world, body)
    response = register(world, body | {"source": {"commit": "e" * 40}})
    assert response.status_code == 409
    assert list(response.json()["errors"]) == ["source.commit"]


def test_versions_are_filtered_by_artifact_digest_version_and_kind(world):
    api, web = world.version(), world.version(artifact="payments-web")
    find_ids = lambda query: [  # noqa: E731 -- local helper
        row["id"]
        for row in world.as_("vera").get(world.at(f"artifact-versions/?{query}")).json()["results"]
    ]
    assert find_ids("") == [web["id"], api["id"]]
    assert find_ids("artifact=payments-api") == [api["id"]]
    assert find_ids(f"digest={web['digest']}") == [web["id"]]
    assert find_ids(f"version={api['version']}&kind=image") == [api["id"]]
    assert find_ids("kind=model") == []
    assert world.as_("vera").get(world.at("artifact-versions/?kind=song")).status_code == 400


def test_a_version_is_read_by_its_id(world):
    version = world.version()
    path = f"/api/v1/artifact-versions/{version['id']}/"
    assert world.as_("vera").get(path).json() == version
    assert world.as_("olga").get(path).status_code == 404
    assert (
        world.as_("vera").get("/api/v1/artifact-versions/99999999999999999999/").status_code == 404
    )


def test_a_list_takes_three_queries_at_any_size(world):
    client, path = world.as_("vera"), world.at("artifact-versions/")
    counts = []
    for _ in range(2):
        world.version()
        client.get(path)
        with CaptureQueriesContext(connection) as queries:
            client.get(path)
        counts.append(len(queries))
    assert counts == [3, 3]


@pytest.mark.parametrize(
    ("changes", "error_key"),
    [
        ({"artifact": ""}, "artifact"),
        ({"artifact": "-x"}, "artifact"),
        ({"artifact": 1}, "artifact"),
        ({"artifact": "x" * 201}, "artifact"),
        ({"kind": "song"}, "kind"),
        ({"version": ""}, "version"),
        ({"version": "x" * 129}, "version"),
        ({"digest": "latest"}, "digest"),
        ({"digest": "sha256:" + "A" * 64}, "digest"),
        ({"digest": "sha256:" + "a" * 63}, "digest"),
        ({"digest": "md5:" + "a" * 32}, "digest"),
        ({"digest": "sha256:" + "a" * 64 + "\n"}, None),
        ({"uri": "x" * 501}, "uri"),
        ({"uri": 5}, "uri"),
        ({"source": "git"}, "source"),
        ({"source": {"commit": 7}}, "source.commit"),
        ({"source": {"commit": "x" * 65}}, "source.commit"),
        ({"source": {"repository": []}}, "source.repository"),
        ({"source": {"build_url": "javascript:alert(1)"}}, "source.build_url"),
        ({"source": {"branch": "main"}}, "source.branch"),
        ({"source": {"authors": "wanda"}}, "source.authors"),
        ({"source": {"authors": ["wanda"]}}, "source.authors[0]"),
        ({"source": {"authors": [{"name": 1}]}}, "source.authors[0].name"),
        ({"source": {"authors": [{}]}}, "source.authors[0]"),
        ({"source": {"authors": [{"email": "no address"}]}}, "source.authors[0]"),
        ({"source": {"authors": [{"phone": "1"}]}}, "source.authors[0].phone"),
        ({"tag": "latest"}, "tag"),
    ],
)
def test_invalid_field_is_named_in_errors(world, changes, error_key):
    response = register(world, world.version_body(**changes))
    if error_key is None:  # surrounding whitespace is stripped
        assert response.status_code == 201
        return
    assert response.status_code == 400, response.content
    assert list(response.json()["errors"]) == [error_key]
