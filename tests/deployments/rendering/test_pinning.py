"""Each way in which charts take an image, rendered by Helm."""

from functools import partial

import pytest
import yaml

from catalog.models import Artifact, ArtifactVersion
from deployments.executors.pinning import Chart, find_pins
from deployments.models import Target
from deployments.rendering import render_chart
from deployments.rendering.chart_values import read_default_values
from deployments.rendering.diff import find_images
from models_registry.models import Finding
from tests.support.oci_registry import package_chart

pytestmark = pytest.mark.usefixtures("_renderers", "db")

HASH = "a" * 64
DIGEST = f"sha256:{HASH}"
API = "example.com/shop/api"
PINNED = f"{API}:1.0@{DIGEST}"
DEFAULT = {"repository": API, "tag": "0.9"}
PLAIN = "{{ .repository }}:{{ .tag }}"
TAG_LABEL = 'labels: {version: "{{ .tag | trunc 8 }}"}'


def image(uri=f"{API}:1.0", name="api", version="1.0+5", digest=DIGEST):
    return ArtifactVersion(artifact=Artifact(name=name), version=version, uri=uri, digest=digest)


def pod(reference=PLAIN, metadata="", spec="", key="image"):
    return f"""
{{{{- with .Values.{key} }}}}
---
apiVersion: v1
kind: Pod
metadata:
  name: {key}
  {metadata}
spec:
  containers: [{{name: app, image: "{reference}"}}]
  {spec}
{{{{- end }}}}
"""


def load_chart(defaults, template, **files):
    files |= {"values.yaml": yaml.safe_dump(defaults), "templates/all.yaml": template}
    archive = package_chart("shop", files)
    render = partial(render_chart, archive, release_name="shop", namespace="shop")
    return Chart(read_default_values(archive), render)


def pin(chart, images=None, values=None, target=None, **options):
    """Return the values, and the images that they render."""
    pins = find_pins(values or {}, images or [image()], target or Target(), chart=chart, **options)
    pinned = pins.apply(values or {})
    manifests = chart.render(pinned) if chart else []
    return pinned, [reference for item in manifests for reference in find_images(item)]


@pytest.mark.parametrize(
    ("default", "template", "expected"),
    [
        pytest.param(DEFAULT, pod(), {"tag": f"1.0@{DIGEST}"}, id="tag"),
        pytest.param(f"{API}:0.9", pod("{{ . }}"), PINNED, id="reference"),
        pytest.param({"name": API, "tag": 1}, pod("{{ .name }}:{{ .tag }}"), None, id="name"),
        pytest.param({"repository": API}, pod(), None, id="no tag key"),
        pytest.param(
            DEFAULT | {"digest": f"sha256:{'b' * 64}"},
            pod(PLAIN + "{{ with .digest }}@{{ . }}{{ end }}", TAG_LABEL),
            {"tag": "1.0", "digest": DIGEST},
            id="digest",
        ),
        pytest.param(
            DEFAULT | {"digest": ""},
            pod(PLAIN + "{{ with .digest }}@sha256:{{ . }}{{ end }}"),
            {"tag": "1.0", "digest": HASH},
            id="bare digest",
        ),
        pytest.param(
            DEFAULT | {"sha": ""},
            pod(
                PLAIN + "{{ with .sha }}@sha256:{{ . }}{{ end }}",
                spec='version: "{{ .tag }}"\n  {{ with .sha }}sha: {{ . }}{{ end }}',
            ),
            {"tag": "1.0", "sha": HASH},
            id="sha field of a custom resource",
        ),
        pytest.param(
            DEFAULT | {"sha": ""},
            pod(PLAIN + "{{ with .sha }}@{{ . }}{{ end }}"),
            {"tag": "1.0", "sha": DIGEST},
            id="sha with algorithm",
        ),
        pytest.param(DEFAULT | {"digest": ""}, pod(), {"tag": f"1.0@{DIGEST}"}, id="unused key"),
        pytest.param(
            DEFAULT | {"digest": ""},
            pod(PLAIN + "@{{ required `Set a digest` .digest }}"),
            None,
            id="required digest",
        ),
        pytest.param(
            DEFAULT,
            pod(
                metadata="annotations: {checksum/values: {{ toJson . | sha256sum }}}",
                spec=f'args: ["--helper={PLAIN}"]',
            ),
            None,
            id="checksum and argument",
        ),
        pytest.param(
            {"repository": "shop/api", "tag": ""},
            pod(f"example.com/{PLAIN}"),
            None,
            id="registry from elsewhere",
        ),
    ],
)
def test_digest_is_set_in_the_form_that_the_chart_takes(default, template, expected):
    values, images = pin(load_chart({"image": default}, template))
    assert images == [PINNED]
    assert expected is None or values == {"image": expected}


@pytest.mark.parametrize(
    "template",
    [
        pod(metadata='labels: {version: "{{ .tag }}"}'),
        pod(metadata=TAG_LABEL),
        pod(spec='version: "{{ .tag }}"'),
        pod(spec='new: {{ semverCompare ">=1.0" .tag }}'),
    ],
    ids=["label", "truncated label", "version field", "semverCompare"],
)
def test_tag_stays_if_the_digest_would_change_anything_else(template):
    defaults = {"image": DEFAULT, "jobs": {"repository": f"{API}-jobs", "tag": "1"}}
    chart = load_chart(defaults, template + pod(key="jobs"))
    values, images = pin(chart, [image(), image(f"{API}-jobs:2", "jobs")])
    assert values["image"] == {"tag": "1.0"}
    assert images == [f"{API}:1.0", f"{API}-jobs:2@{DIGEST}"]


def test_suffix_of_the_chart_is_not_repeated():
    template = pod(PLAIN + "-distroless{{ with .digest }}@{{ . }}{{ end }}")
    chart = load_chart({"image": DEFAULT | {"digest": ""}}, template)
    assert pin(chart, [image(f"{API}:1.0-distroless")])[1] == [f"{API}:1.0-distroless@{DIGEST}"]


def test_image_of_another_registry_is_not_replaced():
    chart = load_chart({"image": "api:7"}, pod("{{ . }}"))
    assert pin(chart) == ({}, ["api:7"])


def test_tag_decides_between_images_of_one_repository():
    images = [image(f"{API}:web", "web"), image(f"{API}:jobs", "jobs")]
    template = pod("{{ .image }}", key="a") + pod("{{ .image }}", key="b")
    chart = load_chart({"a": {"image": f"{API}:jobs"}, "b": {"image": f"{API}:old"}}, template)
    assert pin(chart, images)[1] == [f"{API}:jobs@{DIGEST}", f"{API}:old"]


def test_list_of_the_defaults_is_kept_whole():
    sidecars = [{"image": "redis:7"}, {"image": f"{API}:0.9"}]
    chart = load_chart({"sidecars": sidecars}, pod("{{ (last .).image }}", key="sidecars"))
    assert pin(chart)[0] == {"sidecars": [{"image": "redis:7"}, {"image": PINNED}]}


def test_mapping_sets_each_part():
    mapping = {"api": {"registry": "hub", "repository": "api.name", "digest": "api.sha"}}
    chart = load_chart({}, pod("{{ $.Values.hub }}/{{ .name }}@{{ .sha }}", key="api"))
    assert pin(chart, values={"api": None}, mapping=mapping) == (
        {"hub": "example.com", "api": {"name": "shop/api", "sha": DIGEST}},
        [f"{API}@{DIGEST}"],
    )


def test_digest_that_is_mapped_to_an_unused_key_keeps_the_tag():
    mapping = {"api": {"tag": "image.tag", "digest": "unused"}}
    chart = load_chart({"image": DEFAULT}, pod())
    assert pin(chart, [image(API)], mapping=mapping)[1] == [f"{API}:1.0_5"]


def test_subchart_is_found_by_each_alias():
    dependencies = [{"name": "db", "version": "1.0.0", "alias": name} for name in ("one", "two")]
    metadata = {"apiVersion": "v2", "name": "shop", "version": "1.0.0"}
    files = {
        "Chart.yaml": yaml.safe_dump(metadata | {"dependencies": dependencies}),
        "charts/folder/Chart.yaml": yaml.safe_dump(metadata | {"name": "db"}),
        "charts/folder/values.yaml": yaml.safe_dump({"image": DEFAULT}),
        "charts/folder/templates/pod.yaml": pod(),
    }
    chart = load_chart({"two": {"image": {"repository": "redis"}}}, "", **files)
    assert sorted(pin(chart)[1]) == [PINNED, "redis:0.9"]


@pytest.mark.parametrize(
    ("current", "expected"),
    [
        ({}, {"tag": "1.0"}),
        ({"tag": "0.9@sha256:b"}, {"tag": f"1.0@{DIGEST}"}),
        ({"digest": ""}, {"tag": "1.0", "digest": DIGEST}),
        ({"digest": "b" * 64}, {"tag": "1.0", "digest": HASH}),
    ],
)
def test_without_the_chart_only_forms_of_the_values_are_used(current, expected):
    values = {"image": DEFAULT | current}
    assert pin(None, values=values)[0] == {"image": DEFAULT | expected}
    assert values == {"image": DEFAULT | current}


def test_running_image_is_left_alone_unless_its_tag_has_moved(shop):
    version = shop.release.artifact_versions.get()
    shop.deploy()
    repository, _, tag = version.uri.partition("@")[0].partition(":")
    default = {"repository": repository, "tag": tag or version.version}
    chart = load_chart({"image": default}, pod())
    target, before = Target.objects.get(environment=shop.scenario.staging), chart.render({})
    assert pin(chart, [version], target=target, before=before)[0] == {}

    pinned, _ = pin(chart, [version], target=target, before=[])
    assert pinned["image"]["tag"].endswith(version.digest)
    assert pin(chart, [version], target=target, before=chart.render(pinned))[0] == pinned

    Finding.objects.create(environment=shop.scenario.staging, kind="moved_tag")
    assert pin(chart, [version], target=target, before=before)[0] == pinned


def test_repository_that_only_a_template_names():
    unnamed = {"repository": None, "tag": ""}
    template = pod("example.com/shop/cache:{{ .tag | default 7 }}", key="cacheImage")
    template += pod(API + ":{{ .tag | default 0.9 }}")
    chart = load_chart({"cacheImage": dict(unnamed), "image": dict(unnamed)}, template)

    values, images = pin(chart)

    assert values == {"image": {"tag": f"1.0@{DIGEST}"}}
    assert sorted(images) == [PINNED, "example.com/shop/cache:7"]
