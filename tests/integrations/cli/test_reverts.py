"""A commit counts as a revert by what it changes, not by its message."""

import subprocess

import pytest

from integrations.cli.src.git import NO_BASE_COMMIT, Checkout


@pytest.fixture
def shell(tmp_path):
    def run(script):
        git = 'git() { command git -c user.name=Ann -c user.email=ann@example.com "$@"; }\n'
        return subprocess.check_output(["sh", "-ec", git + script], cwd=tmp_path, text=True).split()

    run("git init -qb main; seq 20 > app; git add .; git commit -qm First")
    return run


def get_reverted(path):
    return Checkout(str(path)).list_commits(NO_BASE_COMMIT, ())[0].get("reverts", [])


@pytest.mark.parametrize("change", ["echo bad >> app", "echo bad > new", r"printf '\0\1' > logo"])
def test_revert_after_other_commits(shell, tmp_path, change):
    bad = shell(f"{change}; git add .; git commit -qm Bad; git rev-parse HEAD")
    shell("sed -i 1d app; git commit -qam Other; git revert --no-edit HEAD~")
    assert get_reverted(tmp_path) == bad


def test_revert_of_a_merge_covers_its_branch(shell, tmp_path):
    merged = shell("""
        git checkout -qb topic; echo bad >> app; git commit -qam Bad
        git checkout -q main; git merge -q --no-ff -m Merge topic; git rev-parse HEAD topic
    """)
    shell("git revert --no-edit -m 1 HEAD")
    assert sorted(get_reverted(tmp_path)) == sorted(merged)


@pytest.mark.parametrize("change", ["true", "git rm -q one"])
def test_message_or_partial_revert_is_not_enough(shell, tmp_path, change):
    shell(f"""
        echo bad | tee one two; git add .; git commit -qm Bad; {change}
        git commit -q --allow-empty -m Revert -m "This reverts commit $(git rev-parse HEAD)."
    """)
    assert get_reverted(tmp_path) == []
