"""Invalid files: every error has a line and a cause, and nothing changes."""

import pytest

from catalog.models import Project, Role
from portal.configuration.source import Source
from tests.portal.configuration.helpers import SAMPLE, edit, line_of


def test_all_errors_are_reported_at_once(admin):
    text = edit(
        ("      - tom", "      - nobody"),
        ("evidence: junit", "evidence: junitt"),
        ("    risk_tier: high", "    risk_tier: high\n    risk_tier: low"),
        ("protected: false", "protected: maybe"),
        ("timeout_seconds: 600", "timeout_seconds: soon"),
        ("sidecars:", "sidecar:"),
        ("namespace: shop", "namespace: kube-system"),
        ("role: on-call", "role: oncall"),
        ("      - user: priya", "      - {user: oskar, role: project-admin}\n      - user: priya"),
    )
    expected = {
        "nobody": "No user is named 'nobody'",
        "junitt": "did you mean junit?",
        "risk_tier: low": "Duplicate key 'risk_tier'",
        "maybe": "Must be a valid boolean",
        "soon": "Expected an integer",
        "kube-system": "reserved for Kubernetes",
        "sidecar:": "did you mean sidecars?",
        "oncall": "No role is named 'oncall'",
        "{user: oskar": "Duplicate entry (user oskar, role project-admin)",
    }
    problems = admin.problems(text)
    assert [(row["file"], row["line"]) for row in problems] == [
        ("gatehouse.yaml", line_of(text, part)) for part in expected
    ]
    for problem, message in zip(problems, expected.values(), strict=True):
        assert message in problem["message"]
    assert not Project.objects.exists()
    assert not Role.objects.filter(built_in=False).exists()


def test_inline_credentials_are_rejected_and_not_echoed(admin):
    for replacement in [
        ("https://ci.example.com/deploy", "https://ci.example.com/deploy?token=hunter2"),
        ("https://east.example.com", "https://root:hunter2@east.example.com"),
        ("shop.signing", "hunter2"),
        ("east.kubeconfig", "eyJhbGciOiJSUzI1NiJ9.eyJhunter2.c2ln"),
        ("    credentials: east.kubeconfig", "    token: hunter2"),
        ("tier: staging", f"tier: gh_{'hunter2':x<43}"),
        ("shop.signing", '"hunter2" x'),
    ]:
        text = edit(replacement)
        response = admin.send("plan", text, status=400)
        assert [row["line"] for row in response["problems"]] == [line_of(text, "hunter2")]
        assert "hunter2" not in str(response)


def test_files_may_repeat_a_shared_object_exactly(admin):
    shared = SAMPLE.partition("projects:\n")[0]
    files = [{"name": "shop.yaml", "content": SAMPLE}, {"name": "other.yaml", "content": shared}]
    response = admin.client.post("/api/v1/config/plan/", {"files": files})
    assert response.status_code == 200
    assert [row["type"] for row in response.json()["changes"]].count("team") == 1


def test_several_files_form_one_configuration(admin):
    shared, _, projects = SAMPLE.partition("projects:\n")
    files = [
        {"name": "shop.yaml", "content": f"projects:\n{projects}"},
        {"name": "shared.yaml", "content": shared},
    ]
    assert admin.client.post("/api/v1/config/plan/", {"files": files}).status_code == 200
    files.append({"name": "copy.yaml", "content": "---\n---\nteams: [{slug: platform, name: P}]"})
    (problem,) = admin.client.post("/api/v1/config/plan/", {"files": files}).json()["problems"]
    assert (problem["file"], problem["line"]) == ("copy.yaml", 3)
    assert "The first is at shared.yaml:9" in problem["message"]


def test_plain_scalars_keep_their_spelling(admin):
    text = (
        "\ufeffprojects:\r\n- {slug: no, name: 1.10, risk_tier: low,\r\n"
        "   environments: [{name: on, tier: testing}]}"
    )
    admin.apply(text)
    project = Project.objects.get()
    assert (project.slug, project.name, project.environments.get().name) == ("no", "1.10", "on")


def test_size_limit(admin):
    assert "1 MB" in admin.send("plan", "#" * (2**20 + 1), status=413)["detail"]


@pytest.mark.parametrize(
    ("text", "line", "message"),
    [
        ("# nothing\n", 1, "empty"),
        ("a: 1\nb: &b [x, x]\nc: [*b, *b]", 2, "anchors and aliases"),
        ("a: !!python/name:os.name", 1, "tags"),
        ("a:\n\tb: 1", 2, "tab"),
        ("a: 1\nb:\xa0x\n\nc: 2", 2, "no-break space"),
        ("a:\xa0x\nb: 2", 1, "no-break space"),
        ("a: 1\nb: \x1b", 2, "U+001B"),
        ('a: 1\nb: "\\0"', 2, "NUL"),
        ("a: {{ name }}", 1, "A key must be text"),
        ("a: [1\nb: 2", 2, "that starts on line 1"),
        pytest.param("[" * 500, 1, "nested", id="deep"),
        pytest.param("[" * 10_000, 1, "maximum nesting depth", id="too deep for LibYAML"),
    ],
)
def test_unreadable_yaml(text, line, message):
    source = Source()
    source.add_file("a.yaml", text)
    (error,) = source.errors
    assert error.line == line
    assert message in error.message
