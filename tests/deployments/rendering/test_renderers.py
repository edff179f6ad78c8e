"""Helm and Kustomize run with limits, on validated input, and without access to the worker."""

import gzip
import io
import json
import subprocess
import tarfile
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from deployments.rendering import RenderError, find_renderer, render_chart, render_kustomization
from deployments.rendering.helm import parse_release
from deployments.rendering.sandbox import MEBIBYTE, Limits, get_isolation, run_renderer
from releases.contents.values import parse_values
from tests.support.oci_registry import package_chart

pytestmark = pytest.mark.usefixtures("_renderers")

OBJECT = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: app}\n"


def render(files, values=None, **options):
    archive = files if isinstance(files, bytes) else package_chart("app", files)
    return render_chart(archive, values or {}, release_name="app", namespace="shop", **options)


def kustomize(kustomization, **files):
    files = {"env/kustomization.yaml": kustomization, **files}
    return render_kustomization({name: text.encode() for name, text in files.items()}, "env")


def skip_without(feature):
    if feature not in get_isolation():
        pytest.skip(f"the kernel has no {feature}")


def test_chart_sees_cluster_version_and_hooks_but_no_tests():
    hook = OBJECT.replace("{name: app}", "{name: NAME, annotations: {helm.sh/hook: NAME}}")
    data = 'data: {v: "{{ .Capabilities.KubeVersion }} {{ .Capabilities.APIVersions.Has "x/v1" }}"}'
    files = {
        f"templates/{name}.yaml": hook.replace("NAME", name) for name in ("test", "pre-install")
    }
    objects = render(
        {"templates/a.yaml": OBJECT + data, **files}, kube_version="v1.31.2", api_versions=["x/v1"]
    )
    assert [item["metadata"]["name"] for item in objects] == ["app", "pre-install"]
    assert objects[0]["data"] == {"v": "v1.31.2 true"}


def test_values_are_read_as_helm_reads_them():
    text = (
        "a: [y, No, 1e3, 22:22, 2026-01-02, 0o17, 017, 09, 0x1F, 1_000, ~, '1', =, 1.10, é😀]\n"
        "1: &b {c: 1}\nd: {<<: *b, e: 2}\n"
    )
    template = {"templates/a.yaml": OBJECT + "data: {values: {{ toJson .Values | quote }} }"}
    native, ours = render({**template, "values.yaml": text}), render(template, parse_values(text))
    assert native == ours
    assert json.loads(ours[0]["data"]["values"]) == parse_values(text)


@pytest.mark.parametrize(
    ("template", "limits", "message"),
    [
        (
            "{{ range until 99999 }}{{ range until 99999 }}{{ end }}{{ end }}",
            Limits(seconds=1),
            "1 seconds",
        ),
        ('{{ repeat 2000000000 "x" | len }}', Limits(), "memory limit of 768 MiB"),
        (
            OBJECT + 'data: {a: {{ repeat 2000000 "x" }} }',
            Limits(output_bytes=MEBIBYTE),
            "limit of 1 MiB",
        ),
    ],
    ids=["time", "memory", "output"],
)
def test_limits(template, limits, message):
    with pytest.raises(RenderError, match=message):
        render({"templates/a.yaml": template}, limits=limits)


@pytest.mark.slow
def test_single_allocation_never_passes_the_memory_limit():
    """The kernel's limit misses about one in four, depending on where Go places its heap."""
    chart = {"templates/a.yaml": '{{ repeat 600000000 "x" | len }}'}
    for _ in range(12):
        with pytest.raises(RenderError, match="memory limit of 256 MiB"):
            render(chart, limits=Limits(memory_bytes=256 * MEBIBYTE))


def test_renderer_cannot_read_or_write_other_files(tmp_path):
    skip_without("landlock")
    (tmp_path / "kustomization.yaml").write_text("configMapGenerator: [{name: private}]")
    outside = subprocess.run(
        [find_renderer("kustomize"), "build", tmp_path], capture_output=True, check=True
    )
    assert b"private" in outside.stdout
    files = {"kustomization.yaml": b"configMapGenerator: [{name: a}]"}
    with pytest.raises(RenderError):
        run_renderer("kustomize", ["build", str(tmp_path)], files)
    with pytest.raises(RenderError, match="permission denied"):
        run_renderer("kustomize", ["build", ".", "-o", str(tmp_path / "out")], files)


def test_renderer_cannot_use_network(tmp_path):
    skip_without("seccomp")
    requests = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            requests.append(self.path)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(OBJECT.encode())

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            text = f"resources: ['http://127.0.0.1:{server.server_port}/a.yaml']"
            with pytest.raises(RenderError, match="operation not permitted"):
                run_renderer("kustomize", ["build"], {"kustomization.yaml": text.encode()})
            assert requests == []
            (tmp_path / "kustomization.yaml").write_text(text)
            subprocess.run(
                [find_renderer("kustomize"), "build", tmp_path],
                env={},
                capture_output=True,
                check=True,
            )
            assert requests == ["/a.yaml"]
        finally:
            server.shutdown()


def test_renderer_has_no_environment(monkeypatch):
    monkeypatch.setenv("HELM_KUBETOKEN", "from-the-worker")
    assert b'HELM_KUBETOKEN=""' in run_renderer("helm", ["env"], {})


def test_missing_renderer_is_named(monkeypatch):
    monkeypatch.setenv("PATH", "")
    with pytest.raises(RenderError, match="helm is not installed"):
        render({})


def archive_of(name, content=b"", kind=tarfile.REGTYPE):
    buffer, member = io.BytesIO(), tarfile.TarInfo(name)
    member.size, member.type = len(content), kind
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        archive.addfile(member, io.BytesIO(content))
    return gzip.compress(buffer.getvalue(), 1)


@pytest.mark.parametrize(
    ("build", "message"),
    [
        (lambda: b"text", "not a valid archive"),
        (lambda: archive_of("app/link", kind=tarfile.SYMTYPE), "a link"),
        (lambda: archive_of("app/../../x"), "outside the chart"),
        (lambda: archive_of("app/large", bytes(51 * MEBIBYTE)), "50 MiB"),
        (lambda: archive_of("app/values.schema.json", b'{"$ref": "other.json"}'), "refers to"),
        (
            lambda: archive_of("app/values.schema.json", b'{"$schema": "file:other.json"}'),
            "refers to",
        ),
        (
            lambda: archive_of(
                "app/charts/db.tgz", archive_of("db/values.schema.json", b'[{"$ref": "x"}]')
            ),
            "refers to",
        ),
    ],
    ids=["not an archive", "link", "path", "size", "reference", "dialect", "subchart"],
)
def test_unsafe_chart_is_rejected(build, message):
    with pytest.raises(RenderError, match=message):
        render(build())


def test_kustomization_with_base_patches_and_generators():
    overlay = """
resources: [../base]
patches:
- path: patch.yaml
- {target: {kind: ConfigMap}, patch: '- {op: add, path: /immutable, value: true}'}
configMapGenerator: [{name: files, files: [key=settings.ini]}]
transformers: [prefix.yaml]
"""
    prefix = (
        "apiVersion: builtin\nkind: PrefixTransformer\nmetadata: {name: p}\n"
        "prefix: x-\nfieldSpecs: [{path: metadata/name}]"
    )
    files = {
        "base/kustomization.yaml": "resources: [app.yaml]",
        "base/app.yaml": OBJECT,
        "env/patch.yaml": OBJECT + "data: {a: b}",
        "env/settings.ini": "c",
        "env/prefix.yaml": prefix,
        "unused/kustomization.yaml": "helmCharts: [{name: x}]",
    }
    objects = kustomize(overlay, **files)
    assert [item["data"] for item in objects] == [{"a": "b"}, {"key": "c"}]
    assert objects[0]["metadata"]["name"] == "x-app"


@pytest.mark.parametrize(
    ("kustomization", "message"),
    [
        (
            "resources: ['https://user:pw@git.invalid/base']",
            "'https://git.invalid/base', which is outside",
        ),
        ("Resources: ['git@git.invalid:base']", "outside the repository"),
        ("resources: [../../other]", "outside the repository"),
        ("patches: [{path: 'https://git.invalid/p.yaml'}]", "outside the repository"),
        ("secretGenerator: [{name: a, files: ['key=/other']}]", "outside the repository"),
        ("resources: [link.yaml]", "Symbolic links and submodules are not followed"),
        ("helmCharts: [{name: a}]", "helmCharts, which is not supported"),
        ("generators: ['{apiVersion: example.com/v1, kind: Run}']", "uses a plugin"),
        (
            "transformers: ['{apiVersion: builtin, path: \"https://git.invalid/p\"}']",
            "outside the repository",
        ),
    ],
)
def test_unsafe_kustomization_is_rejected(kustomization, message):
    with pytest.raises(RenderError, match=message):
        kustomize(kustomization)


def test_only_a_directory_follows_helmignore_and_errors_name_the_file():
    files = {
        ".helmignore": "crds/kustomization.yaml\n",
        "crds/a.yaml": OBJECT,
        "crds/kustomization.yaml": "resources: [a.yaml]\n",
        "templates/z.yaml": OBJECT,
    }
    with pytest.raises(RenderError, match=r"in app/crds/kustomization\.yaml is not a Kubernetes"):
        render(files, include_crds=True)
    assert len(render(files, include_crds=True, as_directory=True)) == 2


def test_invalid_hook_of_a_release_is_named():
    hook = {"path": "app/templates/hook.yaml", "events": ["pre-upgrade"], "manifest": OBJECT}
    assert len(parse_release({"hooks": [hook, hook | {"path": "a\nb: '"}]}).objects) == 2
    with pytest.raises(RenderError, match=r"in app/templates/hook\.yaml is not a Kubernetes"):
        parse_release({"manifest": OBJECT, "hooks": [hook | {"manifest": "a: b"}]})
