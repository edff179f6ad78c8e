"""Tokens are distinguished from the names that people give their secrets."""

import random
import string

import pytest

from common.secret_names import looks_like_token, mask_name

HEX, ALPHANUMERIC = "0123456789abcdef", string.ascii_letters + string.digits
FORMATS = {
    "Gitea": ("", HEX, 40),
    "GitHub": ("ghp_", ALPHANUMERIC, 36),
    "GitLab": ("glpat-", ALPHANUMERIC + "-_", 20),
    "GitLab trigger": ("glptt-", ALPHANUMERIC + "-_", 20),
    "Azure DevOps": ("", string.ascii_lowercase + "234567", 52),
    "Hugging Face": ("hf_", string.ascii_letters, 34),
    "Databricks": ("dapi", HEX, 32),
    "Docker Hub": ("dckr_pat_", ALPHANUMERIC + "-_", 27),
    "PagerDuty": ("", string.ascii_uppercase + string.digits, 32),
    "AWS": ("AKIA", string.ascii_uppercase, 16),
    "Base64": ("", ALPHANUMERIC + "-_", 43),
    "Splunk": ("b5a79aad-d822-46cc-80d1-", HEX, 12),
}
NAMES = """
github-token payments.github GITHUB_TOKEN_PROD_2026 paymentsProductionToken2026 eu-west-1-k8s-ci-v2
payments.app-123456.2026-12-01.private-key.pem aws-123456789012-eu-central-1 k8sprodeu1cluster02
gke_acme-prod_europe-west1-b_main github-token-7f9c8d6b5k access-token-1a2b3c4d ghp_token hf_token
token-20261231T101500Z E2E-OAuth2-K8s-CI AzureDevOpsPAT2026Q4 MyOrgProdEuWestGitHubAppKey
payments-b5a79aad-d822-46cc-80d1-819f80d7bfb0
"""


@pytest.mark.parametrize("issuer", FORMATS)
def test_tokens_are_recognized(issuer):
    prefix, alphabet, length = FORMATS[issuer]
    generator = random.Random(issuer)
    tokens = [prefix + "".join(generator.choices(alphabet, k=length)) for _ in range(200)]
    assert [token for token in tokens if not looks_like_token(token)] == []
    assert mask_name(tokens[0]) == f"masked:{tokens[0][-4:]}"


@pytest.mark.parametrize("name", NAMES.split())
def test_names_stay_as_they_are(name):
    assert mask_name(name) == name
