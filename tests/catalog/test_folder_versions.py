"""Registering the files and the exclusions of a folder."""

import random
import re

import pytest

from audit.models import Event
from catalog.artifacts.folders import check_exclusions, compute_folder_digest
from catalog.errors import InvalidInput
from catalog.models import ArtifactVersion, FileList
from common.path_patterns import is_valid_path_pattern
from integrations.cli.src.path_patterns import is_path_excluded
from models_registry.sync.digests import compute_files_digest
from releases.actions.create_release import create_release
from releases.policy.document.conditions import RuleCondition
from tests import factories
from tests.support.api_clients import create_api_client

FILES = [
    {"path": path, "size": 3, "sha256": factories.digest(path)[7:]}
    for path in (' a"\\\x1f\x7f\u2028 ', "log/boot.txt", "vendor/psr/log/Log.php", "índex😀.php")
]
DIGEST = compute_files_digest(FILES)


@pytest.fixture
def register(db):
    factories.project("orders")
    client = create_api_client(factories.admin())

    def post(**fields):
        body = {"artifact": "site", "kind": "file", "version": "1", "digest": DIGEST}
        body |= {"files": FILES[::-1], "source": {"commit": "a" * 40}, **fields}
        return client.post("/api/v1/projects/orders/artifact-versions/", body, format="json")

    return post


def test_exclusions_do_not_change_the_digest(register):
    created = register(exclude=["/log", "*.pyc"]).json()

    assert (created["digest"], created["exclude"]) == (DIGEST, ["*.pyc", "/log"])
    compared = [FILES[0], *FILES[2:]]
    assert FileList.objects.values_list("files", "digest").get() == (
        compared,
        compute_files_digest(compared),
    )
    assert "*.pyc" in str(Event.objects.get(type="catalog.artifact_version_registered").facts)


def test_exclusions_of_a_label_are_immutable(register):
    register(exclude=["/log"])
    assert [register(**fields).status_code for fields in ({}, {"exclude": ["/log"]})] == [200, 200]
    assert "other exclusions (/log)" in register(exclude=["/log", "*.php"]).json()["detail"]
    assert register(exclude=[]).status_code == 409
    assert register(exclude=["log"], rebuild=True).json()["version"] == "1+rebuild.1"


def test_rebuild_with_other_exclusions_gets_its_own_release(register):
    labels = []
    for pattern in ("/log", "*.pyc", "*.tmp"):
        version = ArtifactVersion.objects.get(
            pk=register(exclude=[pattern], rebuild=True).json()["id"]
        )
        fields = {"version": "1", "artifact_versions": [version.pk], "by": factories.admin()}
        labels.append(create_release(version.artifact.project, rebuild=True, **fields).version)
    assert labels == ["1", "1+rebuild.1", "1+rebuild.2"]


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"files": FILES[1:]}, "These files have the digest"),
        ({"files": ["index.php"]}, "exactly a path, size and sha256"),
        ({"files": [FILES[0] | {"mode": 1}]}, "exactly a path, size and sha256"),
        ({"files": [FILES[0] | {"size": 10**20}]}, "exactly a path, size and sha256"),
        ({"exclude": ["*"]}, "exclude every file"),
        ({"exclude": ["/log"], "kind": "image"}, "not a folder"),
    ],
)
def test_invalid_folder_is_not_registered(register, fields, message):
    response = register(**fields)
    assert (response.status_code, message in response.text) == (400, True)
    assert not ArtifactVersion.objects.exists()


def test_list_may_exceed_the_usual_size_of_a_request(register):
    files = [FILES[1] | {"path": f"node_modules/{number:060}"} for number in range(15_000)]
    assert register(files=files, digest=compute_folder_digest(files)).status_code == 201


@pytest.mark.parametrize(
    ("pattern", "fix"),
    [
        ("'*.log'", "Did you mean *.log?"),
        ("^log/.*$", "Did you mean log/**?"),
        ("/log/ @acme/ops", "Did you mean /log/?"),
        ("log/ *.pyc", "Did you mean log/, *.pyc?"),
        ("log,tmp", "Did you mean log, tmp?"),
        ("!keep.log", "Negations"),
        ("../log", "from the registered folder"),
        ("~/log", "from the registered folder"),
        ("/", "from the registered folder"),
        ("log\r", "line break"),
    ],
)
def test_foreign_syntax_is_rejected_with_a_fix(pattern, fix):
    with pytest.raises(InvalidInput, match=re.escape(fix)):
        check_exclusions("file", [pattern])


def test_cli_and_approval_rules_agree_on_every_accepted_pattern():
    choices = random.Random(97)
    names = ["log", "a.log", "Log", ".env", "[id]", "i", "é", "e\u0301", "my files", "@types"]
    globs = [*names, "*", "**", "*.log", "?", "[a-l]*", "[!l]*", "l**", ".", "..", "", "{a}"]
    matches = 0
    for _ in range(20_000):
        pattern = "/".join(choices.choices(globs, k=choices.randint(1, 3)))
        pattern = choices.choice(["", "/", "./"]) + pattern + choices.choice(["", "/"])
        path = "/".join(choices.choices(names, k=choices.randint(1, 4)))
        try:
            check_exclusions("file", [pattern or "/"])
        except InvalidInput:
            continue
        expected = RuleCondition(paths=(pattern,)).matches_path(path)
        assert is_valid_path_pattern(pattern), pattern
        assert is_path_excluded(path, [pattern]) == expected, (pattern, path)
        matches += expected
    assert matches > 1000
