"""Reading pasted lists of projects."""

import pytest

from catalog.errors import InvalidInput
from portal.configuration.copying.lines import parse_projects

URL = "https://git.example.test/acme/billing"


@pytest.mark.parametrize(
    "text",
    [
        URL,
        f'\ufeffName,Repository\r\n"Billing","{URL}.git"\r\n\r\n',
        f"Billing\t{URL}/\t",
        f"| Service | Repo URL |\n|---|:--|\n| Billing | `{URL}` |",
        f"1. Billing:\xa0<{URL}/-/tree/main>  # first",
        f"- [Billing]({URL})",
        f"{URL}/tree/main; Billing",
        "Billing -> git@git.example.test:acme/billing.git",
        "Billing - git.example.test/acme/billing",
        "Billing (https://ben@git.example.test/acme/billing)",
        f"Repos to onboard:\n{URL}/pulls\nThanks!",
        f"Repos to onboard\n{URL}/src/branch/main",
        f"Service\n{URL}\n{URL}",
        f"Billing\tPayments team\t{URL}",
        f"1\tPayments, EU\tBilling\t{URL}\t01/04/2026",
        f"{URL}\tPayments team",
        f"Inventory\nTeam;Wiki;URL;Service;Version\nCore;https://wiki.test/a;{URL};Billing;1.2\nTotal;;;;1",
        f"$ git clone --depth 1 -b release/1.0 {URL}.git work\nCloning into 'work'...",
        f"origin\t{URL} (fetch)\norigin\t{URL} (push)",
        f"\u2022 <{URL}|acme/billing>",
        f'Billing,"Invoices\r\nand refunds",{URL}',
        f"\x1b[32mBilling\x1b[0m {URL}",
        f"<b>Billing</b>&nbsp;{URL}",
        "ssh://git@git.example.test:7999/acme/billing.git",
    ],
)
def test_pasted_formats(text):
    assert [(row.slug, row.repository) for row in parse_projects(text).projects] == [
        ("billing", URL)
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a\n\nA", "Line 3: a is already on line 1"),
        ("billing, search, web", "own line"),
        (f"{URL} {URL}", "two repositories"),
        ("a https://ben:hunter2@git.example.test/a/b", "credential"),
        ("ledger v1.4.2", "running=v1.4.2"),
        ("ledger@2.1.0", "running=2.1.0"),
        ("acme/ledger 9fceb02", "running=9fceb02"),
        ("a https://", "as a URL"),
        ("https://github.com/acme", "as a URL"),
        ("https://github.com/orgs/acme/repositories", "as a URL"),
        ("https://dev.azure.com/acme/shop/_build", "as a URL"),
        pytest.param("a\n" * 501, "501 lines", id="limit"),
        ("Service", "This list has 0"),
        ("\u8acb\u6c42", "Latin"),
        ("x" * 61, "longer than 60"),
        ("\n".join(f"p{n}" for n in range(26)), "1 to 25"),
    ],
)
def test_invalid_lists(text, message):
    with pytest.raises(InvalidInput, match=message):
        parse_projects(text)


@pytest.mark.parametrize(
    ("repository", "page"),
    [
        ("https://github.com/acme/billing", "/pkgs/container/api?tag=1#top"),
        ("https://bitbucket.org/acme/billing", "/src/main/"),
        ("https://git.example.test/stash/projects/PAY/repos/billing", "/browse/src?at=main"),
        ("https://git.example.test/scm/pay/billing", ".git"),
        ("https://gitlab.com/acme/eu/security/billing", ""),
        ("https://git.example.test/acme/eu/security/billing", "/-/merge_requests/1"),
        ("https://git.example.test/acme/eu/src/billing", ".git"),
        ("https://dev.azure.com/acme/Web%20Shop/_git/billing", "/pullrequest/7"),
        ("acme/billing", "\tCI/CD, v2.0 of https://acme.test/a\tprivate\t2026-12-01T10:00:00Z"),
        ("acme/billing", "   Invoices   public, fork   about 2 days ago"),
    ],
)
def test_git_hosts(repository, page):
    [project] = parse_projects(repository + page).projects
    assert (project.slug, project.repository, project.ids) == ("billing", repository, [])


def test_azure_ssh_url():
    [project] = parse_projects("git@ssh.dev.azure.com:v3/acme/shop/Order%20Desk").projects
    assert project.repository == "https://dev.azure.com/acme/shop/_git/Order%20Desk"
    assert project.slug == "order-desk"


def test_latin_names():
    projects, ignored = parse_projects("Service\nStraße\nLøn\nŁódź\nEmail service")
    assert [row.slug for row in projects] == ["strasse", "lon", "lodz", "email-service"]
    assert ignored == [(1, "Service", "Heading")]
