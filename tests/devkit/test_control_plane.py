"""What `make test-cluster` says where there is no Kubernetes to start; the rest is shown by what it runs."""

import pytest

from devkit.control_plane import binaries


def test_missing_programs_are_named_with_a_way_to_get_them(tmp_path):
    (tmp_path / "etcd").touch(mode=0o755)
    with pytest.raises(binaries.MissingBinariesError) as missing:
        binaries.find_binaries({binaries.BIN_DIR_VARIABLE: str(tmp_path)})
    sentence = str(missing.value)
    assert sentence.startswith("kube-apiserver, kube-controller-manager, kube-scheduler not found")
    assert "conda-forge" in sentence
    assert "KUBERNETES_BIN" in sentence


def test_programs_are_found_where_a_setting_says(tmp_path):
    for name in ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"):
        (tmp_path / name).touch(mode=0o755)
    found = binaries.find_binaries({binaries.BIN_DIR_VARIABLE: str(tmp_path), "PATH": "/nowhere"})
    assert found[binaries.ETCD] == tmp_path / "etcd"
