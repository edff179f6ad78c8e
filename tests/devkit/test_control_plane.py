"""Finding the Kubernetes binaries for `make test-cluster`, which covers the rest itself."""

import pytest

from devkit.control_plane import binaries


def test_missing_binaries_error_says_how_to_install_them(tmp_path):
    (tmp_path / "etcd").touch(mode=0o755)
    with pytest.raises(binaries.MissingBinariesError) as missing:
        binaries.find_binaries({binaries.BIN_DIR_VARIABLE: str(tmp_path)})
    message = str(missing.value)
    assert message.startswith("kube-apiserver, kube-controller-manager, kube-scheduler not found")
    assert "conda-forge" in message
    assert "KUBERNETES_BIN" in message


def test_binaries_are_found_in_configured_directory(tmp_path):
    for name in ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"):
        (tmp_path / name).touch(mode=0o755)
    paths = binaries.find_binaries({binaries.BIN_DIR_VARIABLE: str(tmp_path), "PATH": "/nowhere"})
    assert paths[binaries.ETCD] == tmp_path / "etcd"
