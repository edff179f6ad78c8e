"""What the CLI reads from buildx metadata and wheel names."""

import json
from argparse import Namespace

import pytest

from integrations.cli.src.descriptions import describe_artifacts, parse_file_name, parse_wheel_name
from integrations.cli.src.errors import CommandError
from integrations.cli.src.output import Console


def result(name, digit):
    return {
        "buildx.build.ref": "builder/builder0/0fjb6ubs52xx3vygf6fgdl611",
        "containerimage.digest": f"sha256:{digit * 64}",
        "image.name": f"registry.example.com:5000/{name}:1.4,registry.example.com/{name}:latest",
    }


# docs.docker.com, "docker buildx bake", --metadata-file: a map of results by target.
BAKE = {
    "api": result("payments-api", "1"),
    "buildx.build.warnings": [{"level": 1}],
    "lint": {"buildx.build.ref": "builder/builder0/1"},
    "worker": result("payments-worker", "2"),
}


def describe(tmp_path, content, name="bake.json"):
    (tmp_path / name).write_bytes(content)
    args = Namespace(name="", kind="", bake_target="")
    return describe_artifacts(str(tmp_path / name), args, Console(as_json=False, quiet=True))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_bake_metadata_is_recognized_by_content(tmp_path, encoding):
    images = describe(tmp_path, json.dumps(BAKE).encode(encoding), "metadata")
    assert [(image["uri"], image["digest"][-1]) for image in images] == [
        ("registry.example.com:5000/payments-api", "1"),
        ("registry.example.com:5000/payments-worker", "2"),
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (json.dumps(BAKE)[:200], "damaged"),
        (f"// built by CI\n{json.dumps(BAKE)}", "damaged"),
        ("", "empty"),
        (json.dumps({"lint": BAKE["lint"]}), "lists no image"),
        (json.dumps(BAKE["lint"]), "no valid image name"),
        (json.dumps({"api": {**BAKE["api"], "image.name": ""}}), "digest for api"),
        (json.dumps({"a": result("api", "1"), "b": result("api", "2")}), "different images"),
    ],
)
def test_unusable_metadata_is_never_registered_as_a_file(tmp_path, text, message):
    with pytest.raises(CommandError, match=message):
        describe(tmp_path, text.encode())


@pytest.mark.parametrize("content", [b'{"api": {"replicas": 2}}', b"{{ template }}", b"[]"])
def test_other_json_is_a_file(tmp_path, content):
    assert describe(tmp_path, content)[0]["kind"] == "file"


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("dist/Pay_SDK-1.2.0-py3-none-any.whl", ("pay-sdk", "1.2.0")),
        ("pay-1.2+cpu-7-cp313-cp313-win_amd64.whl", ("pay-cp313-cp313-win_amd64", "1.2+cpu")),
        ("pay.whl", ("", "")),
    ],
)
def test_wheel_name_is_parsed(path, expected):
    assert parse_wheel_name(path) == expected


@pytest.mark.parametrize(
    ("file_name", "artifact"),
    [
        ("reports-1.2.0.tar.gz", "reports.tar.gz"),
        ("reports-1.2.0rc1.tar.gz", "reports.tar.gz"),
        ("reports-v1.2.0-rc.1-linux-amd64.zip", "reports-linux-amd64.zip"),
        ("reports-1.2.0-4-g3f2a9c1.7z", "reports.7z"),
        ("reports-1.2.0+build.5.zip", "reports.zip"),
        ("reports-3f2a9c1.zip", "reports.zip"),
        ("reports_1.2.0-1_amd64.deb", "reports_amd64.deb"),
        ("reports-1.2.0-1.el9.x86_64.rpm", "reports.el9.x86_64.rpm"),
        ("log4j-1.2-SNAPSHOT-sources.jar", "log4j-sources.jar"),
        ("core_2.13-3.5.1.jar", "core_2.13.jar"),
        ("Acme.Reports.1.2.0.nupkg", "Acme.Reports.nupkg"),
        ("shard-1.bin", ""),
        ("python3.11.zip", ""),
        ("1.2.0.zip", ""),
    ],
)
def test_version_is_removed_from_a_file_name(file_name, artifact):
    assert parse_file_name(file_name)[0] == artifact
