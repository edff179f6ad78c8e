"""GitHub's REST API conventions."""

import time

import jwt
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from common import github


@pytest.mark.parametrize(
    ("origin", "expected"),
    [
        ("https://github.com", "https://api.github.com"),
        ("https://acme.ghe.com", "https://api.acme.ghe.com"),
        ("https://git.example:8443", "https://git.example:8443/api/v3"),
    ],
)
def test_api_url(origin, expected):
    assert github.get_github_api_url(origin) == expected


def test_headers_are_anonymous_without_a_token():
    anonymous = {"accept": "application/vnd.github+json", "x-github-api-version": "2022-11-28"}
    assert github.build_github_headers("") == anonymous
    assert github.build_github_headers("t0ken") == {**anonymous, "authorization": "Bearer t0ken"}


def test_app_jwt_is_backdated_and_lasts_ten_minutes():
    key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
    pem = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    token = github.create_github_app_jwt("42", pem.decode())
    claims = jwt.decode(token, jwt.Key.load(key.public_key(), "RS256"), issuer="42")
    assert claims["iat"] <= time.time() - 60
    assert claims["exp"] - claims["iat"] == 600


def test_app_jwt_rejects_text_that_is_not_a_key():
    with pytest.raises(github.InvalidAppKey):
        github.create_github_app_jwt("42", "not a key")


def test_installation_token_is_limited_to_one_repository():
    assert github.build_installation_token_request(
        "https://git.example", 7, 9, deployments="write"
    ) == (
        "https://git.example/app/installations/7/access_tokens",
        {"repository_ids": [9], "permissions": {"deployments": "write"}},
    )
