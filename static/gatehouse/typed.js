// Preserves form input when a session expires. The server discards the submission and redirects to sign-in.
// The input is stored for this tab only, and restored when the same user signs in again.
(function () {
  "use strict";
  const key = "gatehouse-typed";
  const bar = document.querySelector("[data-reader]");
  const reader = bar ? bar.dataset.reader : "";
  const signIn = document.querySelector("[data-sign-in]");

  function kept() {
    try {
      return JSON.parse(sessionStorage.getItem(key));
    } catch (error) {
      return null; // Storage may be blocked. The sign-in page still reports that the form was not submitted.
    }
  }

  function keep(typed) {
    try {
      if (typed) sessionStorage.setItem(key, JSON.stringify(typed));
      else sessionStorage.removeItem(key);
    } catch (error) {
      // Storage may be blocked.
    }
  }

  const placeOf = (form) => new URL(form.getAttribute("action") || "", window.location.href).pathname;
  const isTyped = (field) => field.name && !field.hasAttribute("data-secret")
    && !["hidden", "password", "file", "submit", "button"].includes(field.type);
  const isTicked = (field) => field.type === "checkbox" || field.type === "radio";

  function fieldsOf(form) {
    return [...form.elements].filter(isTyped).map((field) => {
      const chosen = field.type === "select-multiple" ? [...field.selectedOptions].map((option) => option.value) : null;
      return { name: field.name, value: field.value, on: isTicked(field) ? field.checked : null, chosen };
    });
  }

  // Restores one value. Returns whether the form accepted it.
  function put(form, typed) {
    const places = [...form.elements].filter((field) => isTyped(field) && field.name === typed.name);
    const place = typed.on === null ? places[0] : places.find((field) => field.value === typed.value);
    if (!place) return false;
    if (typed.on !== null) place.checked = typed.on;
    else if (typed.chosen) for (const option of place.options) option.selected = typed.chosen.includes(option.value);
    else place.value = typed.value;
    return typed.on !== null || typed.chosen !== null || place.value === typed.value;
  }

  function say(form, left) {
    const notice = document.createElement("div");
    notice.className = "gh-notice gh-tone-warn";
    notice.setAttribute("role", "alert");
    notice.tabIndex = -1;
    const words = document.createElement("div");
    const title = document.createElement("strong");
    title.className = "gh-notice-title";
    title.textContent = "The form was not submitted because your session ended";
    const text = document.createElement("p");
    text.textContent = form && !left.length
      ? "Your input was restored. Review it and submit the form again."
      : "Some input could not be restored. You can copy it from here:";
    words.append(title, text);
    for (const field of left) {
      const lost = document.createElement("p");
      lost.className = "gh-break";
      lost.textContent = field.value;
      words.append(lost);
    }
    notice.append(words);
    (form || document.querySelector("#main .gh-page") || document.body).prepend(notice);
    notice.focus();
  }

  function putBack(typed) {
    const form = [...document.forms].find((other) => other.method === "post" && placeOf(other) === typed.place);
    const left = typed.fields.filter((field) => !(form && put(form, field)) && field.value && field.on !== false);
    const folded = form && form.closest("details");
    if (folded) folded.open = true;
    const dialog = form && form.closest("dialog");
    if (dialog && !dialog.open) dialog.showModal();
    say(form, left);
  }

  document.addEventListener("submit", (event) => {
    const form = event.target;
    if (!reader || form.method !== "post") return;
    keep({ reader, place: placeOf(form), fields: fieldsOf(form), isUnsent: false });
  });

  const typed = kept();
  if (!typed) return;
  if (signIn) {
    // Persist the flag: after a failed sign-in, the page no longer carries it.
    if (signIn.dataset.signIn === "unsent") keep({ ...typed, isUnsent: true });
    return;
  }
  keep(null);
  if (typed.isUnsent && typed.reader === reader) putBack(typed);
})();
