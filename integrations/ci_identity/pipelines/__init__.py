"""A pipeline to copy for each kind of CI. The pages of docs/ci/ show the same, and tests run them."""

import re
from pathlib import Path
from typing import Final, NamedTuple

from django.conf import settings

_EXAMPLE = ("https://gatehouse.example.com", "payments")


class Stored(NamedTuple):
    """How a kind of CI keeps a token.

    Attributes:
        title: of the CI.
        where: one puts it, for people.
        changes: of the pipeline, which otherwise lets the CI vouch for the job: what is found, and what
            stands there instead.
    """

    title: str
    where: str
    changes: tuple[tuple[str, str], ...] = ()


STORED: Final = {
    "github": Stored(
        "GitHub Actions",
        "Keep the token as the repository's secret GATEHOUSE_TOKEN.",
        (
            (r"\n  id-token: write.*", ""),
            (
                r"(\n  GATEHOUSE_PROJECT: .*)",
                r"\1\n  GATEHOUSE_TOKEN: ${{ secrets.GATEHOUSE_TOKEN }}",
            ),
        ),
    ),
    "gitlab": Stored(
        "GitLab CI",
        "Keep the token as the project's masked variable GATEHOUSE_TOKEN.",
        ((r"\n  id_tokens:\n.*\n.*", ""), (r"(\n  timeout: 3h).*", r"\1")),
    ),
    "circleci": Stored(
        "CircleCI", "Keep the token as the project's environment variable GATEHOUSE_TOKEN."
    ),
    "jenkins": Stored(
        "Jenkins",
        "Keep the token as a credential of the kind “secret text” with the id gatehouse.",
        ((r"\n *// Jenkins vouches.*", ""), ("GATEHOUSE_ID_TOKEN", "GATEHOUSE_TOKEN")),
    ),
    "shell": Stored("A shell, to try it at once", "It works wherever the image was pushed from."),
}


def pipeline_for(kind: str, project: str) -> str:
    """Return the pipeline of that kind of CI for a project of this portal."""
    (file,) = Path(__file__).parent.glob(f"{kind}.*")
    portal, name = _EXAMPLE
    text = file.read_text(encoding="utf-8").replace(portal, str(settings.PUBLIC_URL))
    for before, after in (
        ("PROJECT: ", ""),
        ("PROJECT = '", "'"),
        ("PROJECT, value: ", ""),
        ("PROJECT=", ""),
    ):
        text = text.replace(
            f"GATEHOUSE_{before}{name}{after}", f"GATEHOUSE_{before}{project}{after}"
        )
    return text


def fitted_pipeline(kind: str, project: str, *, to: str, images: int) -> str:
    """Return the same for so many images, with every kind of report, and for the environment ``to``."""
    text = pipeline_for(kind, project).replace("/*.xml", "/*")
    if images <= 1:
        text = re.sub(r"\n.*gatehouse register worker.*", "", text).replace(
            "reports/api/", "reports/"
        )
    text = text.replace(f"/{_EXAMPLE[1]}-api@", f"/{project}-api@")
    return re.sub(r"(request|ship) production", rf"\1 {to}", text)


def first_pipeline(kind: str, project: str, *, to: str, with_reports: bool, image: str = "") -> str:
    """Return the same for a job that keeps a token, and for the first day of a project: it builds one image.

    Args:
        to: the environment that it asks for.
        with_reports: whether any environment needs reports. A missing report file is an error.
        image: the artifact that is bound to a workload, if there is one.
    """
    text = fitted_pipeline(kind, project, to=to, images=1)
    for found, instead in STORED[kind].changes:
        text = re.sub(found, instead, text)
    if image:
        text = text.replace(f"/{project}-api@", f"/{image}@")
        text = text.replace("register api.json", f"register api.json --name {image}")
    if not with_reports:
        text = text.replace(" --report 'reports/*'", "")
    return text
