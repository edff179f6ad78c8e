// Uploads the files in a folder dropped on the report form. Without JavaScript, the file picker still works.
(function () {
  "use strict";
  const place = document.querySelector("[data-drop]");
  if (!place) return;
  const form = place.querySelector("form");
  const input = place.querySelector('input[type="file"]');

  const fileOf = (entry) => new Promise((done, failed) => entry.file(done, failed));
  const entriesOf = (reader) => new Promise((done, failed) => reader.readEntries(done, failed));

  // readEntries() returns at most 100 entries per call.
  async function filesIn(entry) {
    if (entry.isFile) return [await fileOf(entry)];
    const reader = entry.createReader();
    const found = [];
    for (let some = await entriesOf(reader); some.length; some = await entriesOf(reader)) {
      for (const child of some) found.push(...(await filesIn(child)));
    }
    return found;
  }

  place.addEventListener("dragover", (event) => {
    event.preventDefault();
    place.classList.add("gh-dropping");
  });
  place.addEventListener("dragleave", () => place.classList.remove("gh-dropping"));
  place.addEventListener("drop", async (event) => {
    event.preventDefault();
    place.classList.remove("gh-dropping");
    const entries = [...event.dataTransfer.items].map((item) => item.webkitGetAsEntry()).filter(Boolean);
    const files = (await Promise.all(entries.map(filesIn))).flat();
    const chosen = new DataTransfer();
    for (const file of files) chosen.items.add(file);
    input.files = chosen.files;
    form.requestSubmit();
  });
})();
