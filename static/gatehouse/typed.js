// What somebody sends after their session has ended is not taken in: they are led to the sign-in. The browser
// keeps what they typed, in this tab only, and puts it back into the form when the same person is there again.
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
      return null; // storage may be forbidden; the sign-in page says that nothing was taken in
    }
  }

  function keep(typed) {
    try {
      if (typed) sessionStorage.setItem(key, JSON.stringify(typed));
      else sessionStorage.removeItem(key);
    } catch (error) {
      // As above.
    }
  }

  const placeOf = (form) => new URL(form.getAttribute("action") || "", window.location.href).pathname;
  const isTyped = (field) => field.name && !["hidden", "password", "file", "submit", "button"].includes(field.type);
  const isTicked = (field) => field.type === "checkbox" || field.type === "radio";

  function fieldsOf(form) {
    return [...form.elements].filter(isTyped).map((field) => {
      const chosen = field.type === "select-multiple" ? [...field.selectedOptions].map((each) => each.value) : null;
      return { name: field.name, value: field.value, on: isTicked(field) ? field.checked : null, chosen };
    });
  }

  // Returns whether the form has a place for it.
  function put(form, typed) {
    const places = [...form.elements].filter((each) => isTyped(each) && each.name === typed.name);
    const place = typed.on === null ? places[0] : places.find((each) => each.value === typed.value);
    if (!place) return false;
    if (typed.on !== null) place.checked = typed.on;
    else if (typed.chosen) for (const each of place.options) each.selected = typed.chosen.includes(each.value);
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
    title.textContent = "This was not sent: you had been signed out";
    const text = document.createElement("p");
    text.textContent = form && !left.length
      ? "What you typed is back. Look at it, and send it again."
      : "What found no place in the form any more stands here, to be copied:";
    words.append(title, text);
    for (const each of left) {
      const lost = document.createElement("p");
      lost.className = "gh-break";
      lost.textContent = each.value;
      words.append(lost);
    }
    notice.append(words);
    (form || document.querySelector("#main .gh-page") || document.body).prepend(notice);
    notice.focus();
  }

  function putBack(typed) {
    const form = [...document.forms].find((each) => each.method === "post" && placeOf(each) === typed.place);
    const left = typed.fields.filter((each) => !(form && put(form, each)) && each.value && each.on !== false);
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
    // A wrong password shows the page again, which does not know any more why.
    if (signIn.dataset.signIn === "unsent") keep({ ...typed, isUnsent: true });
    return;
  }
  keep(null);
  if (typed.isUnsent && typed.reader === reader) putBack(typed);
})();
