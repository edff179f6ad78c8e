"""The pack's README: its contents, and how to verify it with standard tools."""

from collections.abc import Mapping, Sequence
from textwrap import fill
from typing import Any

from assurance.packs.change_summary import ChangeSummary
from assurance.packs.checkpointed_log import CheckpointedLog
from assurance.packs.scope import PackMode, PackScope
from assurance.packs.signing_key import NAMESPACE, PackSigningKey
from assurance.packs.timestamps import (
    PREVIOUS_CHECKPOINTS_DIR,
    TIMESTAMP_ROOTS_PATH,
    describe_timestamp,
)

_README_TEMPLATE = """\
EVIDENCE PACK
=============

{sentence}

Start with change_report.csv: every change, with its authors, tests, reviews, approvers and exceptions.
{changes}

Audit log {origin}, {size} entries, root hash
{root}

report.pdf has a summary and the samples. Open index.html to browse and verify the pack offline.


VERIFICATION
------------

1. Verify everything with the verifier script. Get it from a trusted source, not from this pack:

     python3 gatehouse_verify.py THIS_PACK.zip \\
       --log-key '{vkey}' \\
       --signers signers.txt

   Compare the log key above and the manifest signing key,
     {fingerprint}
   with the operator's published keys. Anyone who modified the pack could also modify this file.

2. Verify the file hashes with coreutils:

     sha256sum --check MANIFEST.sha256

3. Verify the manifest signature with OpenSSH:

     ssh-keygen -Y verify -f allowed_signers -I {origin} -n {namespace} \\
       -s MANIFEST.sha256.sig < MANIFEST.sha256

4. Verify the checkpoint signature with OpenSSL:

     openssl pkeyutl -verify -pubin -inkey log.pem -rawin \\
       -in log/checkpoint.body -sigfile log/checkpoint.sig

5. Verify a single entry. Its leaf hash is the SHA-256 of a zero byte followed by the entry:

     (printf '\\000'; cat samples/CR-1/entries/EVENT.json) | sha256sum

   samples/CR-1/proofs/EVENT.tlog-proof (c2sp.org/tlog-proof) links that hash to the root.
{stamps}

CONTENTS
--------

  change_report.csv     the change report; environments that were not watched are in its last rows
  scope.json            the scope of the pack
  ipe_statement.json    the query and row count of each list, and the reconciliation results
  population/           the lists: change requests, approvals, deployments, releases, evidence, roles,
                        model validations, conditions, failed or denied actions, deployments without
                        approval and approvals without deployment, gate results, people,
                        changes made outside Gatehouse and unwatched periods;
                        reconciliation.csv compares the database with the log
  population/columns.csv   a description of every column, and the list that it refers to
  model/                only in a model's record: its data as JSON lines, and its validation reports
  plots/                evaluation plots of the models, if any, each named by its SHA-256
  samples/CR-…/         sampled changes: entries, proofs, timeline, names, attachments{drawn}
  samples/CR-…/manifest-diffs/   for Helm and GitOps changes, the masked diff that was approved
                        or rejected; summary.txt names the file for each approval statement
  log/                  the signed checkpoint and the tiles of the tree (c2sp.org/tlog-tiles){full}
{previous}  formats/              all entries in scope as JSON lines, CSV, OCSF; OSCAL, CycloneDX, in-toto
  policy.tlog           the witnesses that must cosign a checkpoint (c2sp.org/tlog-policy)


LIMITATIONS
-----------

  Changes made outside Gatehouse are listed only where and while Gatehouse was watching.
  The pack proves that no entry was changed, removed or inserted later, but not that each entry
  was accurate when it was recorded.{part}{unstamped}
"""
_TIMESTAMP_STEP = """
{number}. Verify the trusted timestamp (RFC 3161) with OpenSSL. It states:
   {sentence}

     openssl ts -verify -CAfile {roots} \\
       -data {place}/checkpoint.body \\
       -in {place}/checkpoint.tsr

   Get the authority's certificates from a trusted source. The certificates that Gatehouse
   trusts are in {roots}. Once the authority's own certificate has
   expired, add -attime with the timestamp in seconds since 1970.
   log/consistency/{size}-{now}.txt (RFC 6962, section 2.1.2; hashes in base64) proves that this
   pack's checkpoint extends that one. gatehouse_verify.py checks the proof.
"""
_PREVIOUS_CHECKPOINTS_LINE = """\
  log/previous-checkpoints/   timestamped checkpoints; log/consistency/ links them
                        to the pack's checkpoint
"""
_NO_TIMESTAMP_NOTE = (
    "\n  The pack has no trusted timestamp, so it does not prove the age of the log."
)
_PARTIAL_LOG_NOTE = (
    "\n  Completeness of the lists relies on stream sequence numbers and Gatehouse's own "
    "counts.\n  A pack in full mode lets you recompute the lists."
)


def render_pack_readme(
    scope: PackScope,
    log: CheckpointedLog,
    key: PackSigningKey,
    changes: ChangeSummary,
    stamps: Sequence[Mapping[str, Any]] = (),
) -> str:
    """Render the README. ``stamps`` describes the timestamped checkpoints."""
    full = scope.mode == PackMode.FULL
    return _README_TEMPLATE.format(
        sentence=f"{scope.sentence[0].upper()}{scope.sentence[1:]}.",
        changes=fill(changes.totals, 100),
        origin=log.checkpoint.origin,
        size=log.size,
        root=log.checkpoint.root.hex(),
        vkey=log.key,
        fingerprint=key.fingerprint,
        namespace=NAMESPACE,
        drawn="" if scope.sampled is not None else "; selected by root hash",
        full=" with every entry" if full else "",
        part="" if full else _PARTIAL_LOG_NOTE,
        stamps="".join(
            _render_timestamp_step(number, stamp, log.size)
            for number, stamp in enumerate(stamps, 6)
        ),
        previous=_PREVIOUS_CHECKPOINTS_LINE if stamps else "",
        unstamped="" if stamps else _NO_TIMESTAMP_NOTE,
    )


def _render_timestamp_step(number: int, facts: Mapping[str, Any], now: int) -> str:
    size = facts["size"]
    return _TIMESTAMP_STEP.format(
        number=number,
        sentence=describe_timestamp(facts),
        roots=TIMESTAMP_ROOTS_PATH,
        place=f"{PREVIOUS_CHECKPOINTS_DIR}/{size}",
        size=size,
        now=now,
    )
