"""Building the CLI and the verifier from their source modules."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from devkit.build_programs import PROGRAMS, ROOT, BuildError, build, main

PROGRAM = Path("app/tool.py")


def write_modules(root, **modules):
    folder = root / "app" / "src"
    folder.mkdir(parents=True)
    for name, code in modules.items():
        (folder / f"{name}.py").write_text(f'"""About {name}."""\n{code}\n')


def python(*arguments, cwd):
    return subprocess.check_output([sys.executable, *arguments], cwd=cwd, text=True)


def test_committed_files_are_current(capsys):
    assert main(["--check"]) == 0, capsys.readouterr().err


@pytest.mark.parametrize("program", PROGRAMS, ids=str)
def test_source_modules_also_run_without_a_build(program):
    entry_point = ".".join((*program.parent.parts, "src", "main"))
    expected = python(program, "--help", cwd=ROOT)
    assert python("-m", entry_point, "--help", cwd=ROOT) == expected


def test_check_reports_a_stale_file_and_build_replaces_it(tmp_path, capsys):
    for program in PROGRAMS:
        shutil.copytree(ROOT / program.parent, tmp_path / program.parent)
    stale = tmp_path / PROGRAMS[0]
    stale.write_text("stale")

    assert main(["--check"], tmp_path) == 1
    assert str(PROGRAMS[0]) in capsys.readouterr().err
    assert stale.read_text() == "stale"

    assert main([], tmp_path) == 0
    assert stale.read_text() == build(PROGRAMS[0])


def test_build_orders_modules_and_merges_top_level_imports(tmp_path):
    write_modules(
        tmp_path,
        main="from math import floor\nfrom app.src.values import VALUE\nprint(__doc__, floor(VALUE))",
        values="from math import pi\nVALUE = pi\ndef lazy():\n    import ssl",
    )
    text = build(PROGRAM, tmp_path)

    assert python("-I", "-c", text, cwd=tmp_path) == "About main. 3\n"
    assert "\nfrom math import floor, pi\n" in text
    assert "\n    import ssl\n" in text
    assert "# About values." in text


@pytest.mark.parametrize(
    ("main_code", "other_code", "message"),
    [
        ("from app.src.other import A\nB = 1", "A, B = 1, 2", "B comes from both"),
        ("from app.src.other import A\nimport time", "A = 1\ndef time(): ...", "time comes from both"),
        ("from app.src.other import A\nimport time", "from datetime import time", "datetime.time"),
        ("from app.src.other import A as B", "A = 1", "cannot inline"),
        ("import app.src.other", "", "cannot inline"),
        ("from app.src import other", "", "cannot inline"),
        ("from .other import A", "A = 1", "cannot inline"),
        ("def f():\n    from app.src.other import A", "A = 1", "cannot inline"),
        ("from app.src.other import A", "from app.src.main import B", "main -> other -> main"),
        ("from app.src.missing import A", "", "missing.py does not exist"),
        ("", "A = 1", "No module imports other.py"),
    ],
)  # fmt: skip
def test_build_rejects_modules_that_cannot_be_combined(tmp_path, main_code, other_code, message):
    write_modules(tmp_path, main=main_code, other=other_code)
    with pytest.raises(BuildError, match=message):
        build(PROGRAM, tmp_path)
