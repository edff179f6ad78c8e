"use strict";

const pack = JSON.parse(document.getElementById("pack").textContent);
const text = new TextEncoder();

// ── bytes ──────────────────────────────────────────────────────────────────

const decodeBase64 = (base64) => Uint8Array.from(atob(base64), (item) => item.charCodeAt(0));
const toHex = (bytes) => Array.from(bytes, (item) => item.toString(16).padStart(2, "0")).join("");
const bytesEqual = (one, other) => one.length === other.length && one.every((item, at) => item === other[at]);

function concatBytes(...parts) {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

async function sha256(...parts) {
  return new Uint8Array(await crypto.subtle.digest("SHA-256", concatBytes(...parts)));
}

// ── checkpoint signatures and inclusion proofs ─────────────────────────────

function parseNote(raw) {
  const at = raw.lastIndexOf("\n\n");
  const signatures = raw.slice(at + 2).trimEnd().split("\n").map((line) => {
    const [, name, data] = /^\u2014 (\S+) (\S+)$/.exec(line);
    const bytes = decodeBase64(data);
    return { name, id: toHex(bytes.slice(0, 4)), signature: bytes.slice(4) };
  });
  const body = raw.slice(0, at + 1);
  const [origin, size, root] = body.split("\n");
  return { body, signatures, origin, size: BigInt(size), root: decodeBase64(root) };
}

async function parseKey(written) {
  const [name, id, ...rest] = written.split("+");
  const data = decodeBase64(rest.join("+"));
  const digest = await sha256(text.encode(`${name}\n`), data);
  if (toHex(digest.slice(0, 4)) !== id) throw new Error(`The key ${name} does not match its key ID.`);
  return { name, id, type: data[0], raw: data.slice(1) };
}

async function verifySignature(note) {
  for (const written of pack.keys) {
    const key = await parseKey(written);
    const signature = note.signatures.find((item) => item.name === key.name && item.id === key.id);
    if (!signature || key.type !== 1) continue;
    const usable = await crypto.subtle.importKey("raw", key.raw, { name: "Ed25519" }, false, ["verify"]);
    const holds = await crypto.subtle.verify({ name: "Ed25519" }, usable, signature.signature, text.encode(note.body));
    if (!holds) throw new Error("The checkpoint signature is invalid.");
    return `${key.name}+${key.id}`;
  }
  throw new Error("The checkpoint is not signed by any key in this pack.");
}

const leafHash = (raw) => sha256(new Uint8Array([0]), raw);
const nodeHash = (left, right) => sha256(new Uint8Array([1]), left, right);

// RFC 9162, section 2.1.3.2.
async function computeRoot(index, size, leaf, path) {
  if (index >= size) throw new Error("The entry index is outside the tree.");
  let [here, last, node] = [index, size - 1n, leaf];
  for (const sibling of path) {
    if (last === 0n) throw new Error("The proof is too long.");
    if (here & 1n || here === last) {
      node = await nodeHash(sibling, node);
      while (here && !(here & 1n)) [here, last] = [here >> 1n, last >> 1n];
    } else {
      node = await nodeHash(node, sibling);
    }
    [here, last] = [here >> 1n, last >> 1n];
  }
  if (last !== 0n) throw new Error("The proof is too short.");
  return node;
}

async function verifyEvent(event, note) {
  const lines = event.proof.split("\n");
  const index = BigInt(lines[1].slice("index ".length));
  const root = await computeRoot(index, note.size, await leafHash(text.encode(event.raw)), lines.slice(2).map(decodeBase64));
  if (!bytesEqual(root, note.root)) throw new Error(`Entry ${index} is not in the log.`);
  const commitments = JSON.parse(event.raw).body.private ?? {};
  for (const [field, [salt, value]] of Object.entries(event.disclosed)) {
    const digest = await sha256(decodeBase64(salt), text.encode(field), new Uint8Array([0]), text.encode(value));
    const written = btoa(String.fromCharCode(...digest)).replaceAll("+", "-").replaceAll("/", "_").replace(/=+$/, "");
    if (written !== commitments[field]) throw new Error(`${field} of entry ${index} does not match its commitment.`);
  }
  return Object.keys(event.disclosed).length;
}

// A change's entries must be numbered 1, 2, 3 … without gaps.
function verifySequence(sample) {
  const stream = `change-request/${sample.label.slice(3)}`;
  const numbers = sample.events.map((item) => JSON.parse(item.raw)).filter((item) => item.s === stream)
    .map((item) => item.seq);
  if (!numbers.length || numbers.some((number, at) => number !== at + 1)) {
    throw new Error(`${sample.label} has a gap in its sequence numbers.`);
  }
}

async function verifyPage(report) {
  const note = parseNote(pack.checkpoint);
  report(true, `The checkpoint of ${note.origin} with ${note.size} entries is signed by ${await verifySignature(note)}.`);
  let [entries, names] = [0, 0];
  for (const sample of pack.samples) {
    verifySequence(sample);
    for (const event of sample.events) {
      names += await verifyEvent(event, note);
      entries += 1;
    }
  }
  report(true, `${entries} entries are included in the log. ${names} names and texts match their commitments.`);
}

// ── the folder against its manifest ────────────────────────────────────────

const MAX_FILE_BYTES = 1 << 30;
const UNLISTED = new Set(["MANIFEST.sha256", "MANIFEST.sha256.sig"]);

async function verifyFolder(files, report) {
  const byName = new Map();
  for (const file of files) byName.set(file.webkitRelativePath.split("/").slice(1).join("/"), file);
  const manifest = byName.get("MANIFEST.sha256");
  if (!manifest) throw new Error("MANIFEST.sha256 is missing from this folder.");
  const listed = new Map();
  for (const line of (await manifest.text()).trimEnd().split("\n")) listed.set(line.slice(66), line.slice(0, 64));
  let [checked, large] = [0, 0];
  for (const [name, digest] of listed) {
    const file = byName.get(name);
    if (!file) throw new Error(`${name} is missing.`);
    if (file.size > MAX_FILE_BYTES) {
      large += 1;
      continue;
    }
    const found = toHex(new Uint8Array(await crypto.subtle.digest("SHA-256", await file.arrayBuffer())));
    if (found !== digest) throw new Error(`${name} does not match the manifest.`);
    checked += 1;
  }
  for (const name of byName.keys()) {
    if (!listed.has(name) && !UNLISTED.has(name)) throw new Error(`${name} is not in the manifest.`);
  }
  report(true, `${checked} files match the manifest.`);
  if (large) report(false, `${large} files are too large for a browser: use sha256sum --check MANIFEST.sha256.`);
  const checkpoint = await byName.get("log/checkpoint").text();
  if (checkpoint !== pack.checkpoint) throw new Error("log/checkpoint does not match the checkpoint on this page.");
  report(true, "Use OpenSSH to verify the manifest signature. See README.txt.");
}

// ── the page ───────────────────────────────────────────────────────────────

function element(name, content = "", className = "") {
  const node = document.createElement(name);
  node.textContent = content;
  if (className) node.className = className;
  return node;
}

function table(where, header, rows) {
  const place = document.getElementById(where);
  const head = place.appendChild(element("thead")).appendChild(element("tr"));
  for (const item of header) head.appendChild(element("th", item)).scope = "col";
  const body = place.appendChild(element("tbody"));
  for (const row of rows) {
    const line = body.appendChild(element("tr"));
    for (const cell of row) line.appendChild(element("td")).append(cell instanceof Node ? cell : String(cell));
  }
}

function addFact(list, name, value) {
  list.append(element("dt", name), element("dd", value, "mono"));
}

// The link is relative, so it works once the pack is extracted.
function link(path) {
  const node = element("a", path, "mono");
  node.href = path;
  return node;
}

function time(at) {
  const node = element("time", `${at.slice(0, 10)} ${at.slice(11, 19)} UTC`);
  node.dateTime = at;
  return node;
}

function formatResult(holds) {
  return holds === null ? "not applicable" : holds ? "yes" : "NO";
}

function showSample(sample) {
  const box = element("details");
  box.append(element("summary", `${sample.title} (${sample.state.replaceAll("_", " ")})`));
  box.append(element("p", `Approved before deployment: ${formatResult(sample.approvedFirst)}.`));
  const facts = box.appendChild(element("dl"));
  for (const [name, value] of sample.facts) facts.append(element("dt", name), element("dd", value));
  const list = box.appendChild(element("ol", "", "events"));
  for (const event of sample.events) {
    const entry = JSON.parse(event.raw);
    const item = list.appendChild(element("li"));
    item.append(time(entry.at), ` ${event.sentence}`);
    const more = item.appendChild(element("details"));
    more.append(element("summary", "Entry and proof"));
    more.append(element("pre", JSON.stringify(entry, null, 2)), element("pre", event.proof));
  }
  return box;
}

function showControl(control) {
  document.getElementById("control").hidden = false;
  document.getElementById("control-title").textContent = control.title;
  document.getElementById("control-status").textContent = control.status;
  document.getElementById("control-asks").textContent = control.asks;
  if (control.left_to) document.getElementById("control-left").textContent = `Not covered by Gatehouse: ${control.left_to}`;
  table("checks", control.header, control.checks);
}

function showChanges(changes) {
  document.getElementById("changes-totals").textContent = `${changes.totals} ${changes.order}`;
  document.getElementById("unwatched").append(...changes.unwatched.map((gap) => element("li", gap)));
  table("changes", [...changes.header, "Exceptions"],
    changes.rows.map((row) => [...row.cells.map((lines) => lines.join("\n")), `${row.exceptions} ${row.notes}`.trim()]));
}

function show() {
  document.getElementById("sentence").textContent = pack.sentence;
  const facts = document.getElementById("log");
  addFact(facts, "Log", pack.about.log.origin);
  addFact(facts, "Entries", pack.about.log.size);
  addFact(facts, "Root hash", pack.about.log.root);
  for (const key of pack.keys) addFact(facts, "Key", key);
  for (const stamp of pack.stamps) addFact(facts, "Timestamp", stamp);
  addFact(facts, "Requested", `${pack.about.requested_at} by ${pack.about.requested_by}`);
  showChanges(pack.changes);
  if (pack.control) showControl(pack.control);
  table("compared", ["Comparison", "Expected", "Actual", "Result"],
    pack.compared.map((item) => [item.check, item.expected, item.actual, item.result]));
  table("files", ["File", "Description", "Rows"], pack.files.map((item) => [link(item.path), item.title, item.rows]));
  document.getElementById("samples-sentence").textContent =
    `${pack.samples.length} of ${pack.all_samples} sampled changes are shown here. All of them are in samples/.`;
  document.getElementById("samples").append(...pack.samples.map(showSample));
}

async function run(check) {
  const verdict = document.getElementById("verdict");
  const list = element("ul");
  verdict.replaceChildren(element("p", "Verifying…"), list);
  const report = (holds, sentence) => list.append(element("li", sentence, holds ? "" : "bad"));
  try {
    await check(report);
    verdict.firstChild.replaceWith(element("p", "All browser checks passed.", "good"));
  } catch (error) {
    const unable = error.name === "NotSupportedError";
    const prefix = unable ? "This browser cannot check Ed25519 signatures" : "Verification failed";
    verdict.firstChild.replaceWith(element("p", `${prefix}: ${error.message}`, "bad"));
  }
}

show();
document.getElementById("verify").addEventListener("click", () => run(verifyPage));
document.getElementById("folder").addEventListener("change", (event) => {
  run((report) => verifyFolder(event.target.files, report));
});
