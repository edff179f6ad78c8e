"""Pull requests at a fake GitHub or GitLab. The readers cite the sources of these formats."""

from hashlib import sha256

from tests.integrations.git_providers.conftest import AT, BASE, FakeProvider

MERGED_AT = "2026-12-01T12:00:00Z"
NOTES = {
    "APPROVED": "approved this merge request",
    "DISMISSED": "unapproved this merge request",
    "CHANGES_REQUESTED": "requested changes",
    "COMMENTED": "left review comments",
}


class FakeHistory(FakeProvider):
    """A commit adds one line to each of its files."""

    def __init__(self, kind, fake_api, base=BASE):
        super().__init__(kind, fake_api)
        self.is_gitlab, self.commits, self.files = kind == "gitlab", {}, {}
        self.head, self.ancestors, self.number = base, {base: set()}, 0
        self.target, self.log = "main", []
        self.respond(f"/repository/commits/{base}" if self.is_gitlab else f"/commits/{base}", {})

    def commit(self, *files, parents=(), email="ann@example.com", committer="", message="Change"):
        sha, parents = sha256(bytes(len(self.commits))).hexdigest()[:40], parents or [self.head]
        self.files[sha], committer = files, committer or email
        self.ancestors[sha] = {sha}.union(*(self.ancestors[parent] for parent in parents))
        if self.is_gitlab:
            self.commits[sha] = {
                "id": sha,
                "message": message,
                "parent_ids": parents,
                "author_email": email,
                "committer_email": committer,
            }
            self.respond(f"/repository/commits/{sha}", self.commits[sha])
            self.respond(f"/repository/commits/{sha}/diff", self._diff(files))
        else:
            details = {
                "message": message,
                "author": {"email": email},
                "committer": {"email": committer},
            }
            self.commits[sha] = {
                "sha": sha,
                "commit": details,
                "parents": [{"sha": row} for row in parents],
            }
            self.respond(f"/commits/{sha}", self.commits[sha] | {"files": self._diff(files)})
        self.associate(sha)
        for other in self.ancestors:
            self._compare(other, sha)
            self._compare(sha, other)
        return sha

    def push(self, *files, **fields):
        self.head = self.commit(*files, **fields)
        return self.head

    def log_push(self, login, before, after, branch="main", at=AT):
        if self.is_gitlab:
            data = {"ref_type": "branch", "ref": branch, "commit_from": before, "commit_to": after}
            self.log.insert(0, {"author": {"username": login}, "created_at": at, "push_data": data})
            self.respond("/events", [])
            self.respond("/events?action=pushed&per_page=100&page=1", self.log)
            self.respond(f"/repository/branches/{branch}", {"commit": {"id": after}})
        else:
            data = {"ref": f"refs/heads/{branch}", "before": before or "0" * 40, "after": after}
            kind = "push" if before else "branch_creation"
            self.log.insert(
                0, {"actor": {"login": login}, "timestamp": at, "activity_type": kind} | data
            )
            self.respond("/activity", self.log)
            self.respond(f"/branches/{branch}", {"commit": {"sha": after}})

    def push_as(self, login, *files, branch="main", **fields):
        self.log_push(login, self.head, self.push(*files, **fields), branch)
        return self.head

    def squash(self, *pushes, approved=-1, opener="ann"):
        """Merge pushes of a login and a head, ten seconds apart. Ben approves five seconds after one."""
        self.number += 1
        heads, path = [head for _, head in pushes], f"/merge_requests/{self.number}"
        commits = [
            sha
            for sha in self.commits
            if sha in self.ancestors[heads[-1]] - self.ancestors[self.head]
        ]
        files = sorted(self._get_tree(heads[-1]) - self._get_tree(self.head))
        versions, at = [], f"2026-12-01T10:00:{approved % len(pushes)}5Z"
        for index, (login, head) in enumerate(pushes):
            time = f"2026-12-01T10:00:{index}0Z"
            self.log_push(login, [None, *heads][index], head, f"change-{self.number}", time)
            shared = self.ancestors[head] & self.ancestors[self.head]
            base = [BASE, *(sha for sha in self.commits if sha in shared)][-1]
            versions.append(
                {
                    "id": index,
                    "real_size": "1",
                    "created_at": time,
                    "base_commit_sha": base,
                    "head_commit_sha": head,
                }
            )
        self.push(*files)
        # At GitHub, the approval has moved to the last head. GitLab's note is late.
        add = self._add_merge_request if self.is_gitlab else self._add_pull_request
        review = ("ben", "APPROVED", "2026-12-01T10:01:00Z" if self.is_gitlab else at)
        self.pull = add(commits, files, [review], opener, "") | {"squash_commit_sha": self.head}
        self.respond(f"{path}/versions", versions)
        self.respond(
            f"{path}/approvals",
            {"approved_by": [{"user": {"id": 0, "username": "ben"}, "approved_at": at}]},
        )
        for sha in (self.head, *commits):
            self.associate(sha, self.pull)
        return self.head

    def associate(self, sha, *pulls):
        path = (
            f"/repository/commits/{sha}/merge_requests"
            if self.is_gitlab
            else f"/commits/{sha}/pulls"
        )
        self.respond(path, list(pulls))

    def merge(
        self,
        style="squash",
        *,
        reviews=("ben",),
        extra=(),
        directory="src",
        pull=None,
        size=2,
        **commit,
    ):
        """Merge two commits. A review is a login, optionally followed by a state or by STALE or LATE."""
        self.number += 1
        files = [f"{directory}/{self.number}-{index}" for index in range(size)]
        first = self.commit(files[0], **commit)
        head = self.commit(*files[1:], parents=[first], **commit)
        if style == "fast-forward":
            self.head = head
        elif style == "rebase":
            self.push(files[0], *extra)
            self.push(*files[1:])
        else:
            self.push(
                *files,
                *extra,
                parents=[self.head, head] if style == "merge" else (),
                committer="ben@example.com",
            )
        rows = []
        for index, review in enumerate(reviews):
            login, _, state = review.partition(" ")
            hour = {"STALE": "09", "LATE": "13"}.get(state, "11")
            rows.append(
                (
                    login,
                    state if state in NOTES else "APPROVED",
                    f"2026-12-01T{hour}:{index // 60:02}:{index % 60:02}Z",
                )
            )
        add = self._add_merge_request if self.is_gitlab else self._add_pull_request
        self.pull = add([first, head], files, rows, **{"opener": "ann", "text": ""} | (pull or {}))
        if self.is_gitlab and style in {"merge", "squash"}:
            self.pull[f"{style}_commit_sha"] = self.head
        self.associate(self.head, self.pull)
        return self.head

    def _add_pull_request(self, commits, files, reviews, opener, text):
        path = f"/pulls/{self.number}"
        self.respond(f"{path}/commits", [self.commits[sha] for sha in commits])
        self.respond(f"{path}/files", self._diff(files))
        self.respond(
            f"/issues/{self.number}/events", [{"event": "merged", "actor": {"login": "ben"}}]
        )
        items = [
            {
                "user": {"login": login},
                "state": state,
                "submitted_at": at,
                "commit_id": commits[-1 if at > AT else 0],
            }
            for login, state, at in reviews
        ]
        self._paginate(f"{path}/reviews", items)
        for login, *_ in reviews:
            self.respond(
                f"/collaborators/{login}/permission",
                {"permission": "read" if login == "reader" else "write"},
            )
        return {
            "number": self.number,
            "html_url": f"{self.address}{path}",
            "body": text,
            "user": {"login": opener},
            "head": {
                "sha": commits[-1],
                "ref": f"change-{self.number}",
                "repo": {"full_name": "acme/api"},
            },
            "created_at": AT,
            "base": {"ref": self.target, "repo": {"full_name": "acme/api"}},
            "merge_commit_sha": self.head,
            "merged_at": MERGED_AT,
        }

    def _add_merge_request(self, commits, files, reviews, opener, text):
        path = f"/merge_requests/{self.number}"
        users = {row[0]: {"id": index, "username": row[0]} for index, row in enumerate(reviews)}
        self.respond(
            f"{path}/commits",
            [self.commits[sha] | {"parent_ids": [], "message": ""} for sha in reversed(commits)],
        )
        self._paginate(f"{path}/diffs", self._diff(files), 30)
        version = {"id": 1, "real_size": str(len(files)), "created_at": AT, "base_commit_sha": BASE}
        self.respond(f"{path}/versions", [version | {"head_commit_sha": commits[-1]}])
        self.respond(
            f"{path}/approvals", {"approved_by": [{"user": user} for user in users.values()]}
        )
        notes = [
            {
                "id": index,
                "system": True,
                "author": users[login],
                "body": NOTES[state],
                "created_at": at,
            }
            for index, (login, state, at) in enumerate(reviews)
        ]
        self._paginate(f"{path}/notes", notes[::-1])
        for login, user in users.items():
            self.respond(
                f"/members/all/{user['id']}", {"access_level": 20 if login == "reader" else 30}
            )
        return {
            "iid": self.number,
            "web_url": f"{self.address}{path}",
            "description": text,
            "author": {"username": opener},
            "sha": commits[-1],
            "state": "merged",
            "created_at": AT,
            "source_branch": f"change-{self.number}",
            "target_branch": self.target,
            "merge_user": {"username": "ben"},
            "merge_commit_sha": None,
            "squash_commit_sha": None,
            "merged_at": MERGED_AT,
        }

    def _paginate(self, path, items, size=100):
        self.respond(f"{path}?per_page={size}&page=1", items[:size])
        self.respond(f"{path}?per_page={size}&page=2", items[size:])

    def _compare(self, base, head):
        added = self.ancestors[head] - self.ancestors[base]
        items = [row for sha, row in self.commits.items() if sha in added]
        path = (
            f"/repository/compare?from={base}&to={head}"
            if self.is_gitlab
            else f"/compare/{base}...{head}"
        )
        files = sorted(self._get_tree(head) - self._get_tree(base))
        diffs = {"compare_timeout": False, "diffs": self._diff(files)}
        self.respond(
            path,
            {"commits": items}
            | (diffs if self.is_gitlab else {"total_commits": len(items), "files": diffs["diffs"]}),
        )

    def _get_tree(self, commit):
        return {path for sha in self.ancestors[commit] for path in self.files.get(sha, ())}

    def _diff(self, files):
        hunk = "@@ -0,0 +1 @@\n+line\n"
        if self.is_gitlab:
            added = {"diff": hunk, "a_mode": "0", "b_mode": "100644", "deleted_file": False}
            return [{"old_path": path, "new_path": path, **added} for path in files]
        return [{"filename": path, "status": "added", "patch": hunk} for path in files]
