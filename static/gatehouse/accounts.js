// Passkey forms, and the form that is submitted again after re-authentication.
(function () {
  "use strict";
  const MESSAGES = {
    NotAllowedError: "No passkey was used. Try again, and follow the prompt on your device.",
    InvalidStateError: "This device already has a passkey for your account.",
    SecurityError: "Passkeys do not work at this address. Open Gatehouse at its public HTTPS address.",
  };

  async function loadOptions(form) {
    const embedded = form.querySelector("script[type='application/json']");
    if (embedded) return JSON.parse(embedded.textContent);
    const response = await fetch(form.action, { headers: { Accept: "application/json" } });
    if (!response.ok) throw new Error(`The server responded with status ${response.status}.`);
    return response.json();
  }

  async function submitWithPasskey(form) {
    if (!window.PublicKeyCredential) throw new DOMException("", "SecurityError");
    const options = await loadOptions(form);
    const credential = options.creation_options
      ? await window.webauthnJSON.create(options.creation_options)
      : await window.webauthnJSON.get(options.request_options);
    form.elements.credential.value = JSON.stringify(credential);
    form.submit();
  }

  for (const form of document.querySelectorAll("form[data-passkey]")) {
    const notice = form.querySelector("[data-passkey-error]");
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      event.stopPropagation(); // Other scripts would treat the form as sent.
      notice.hidden = true;
      submitWithPasskey(form).catch((error) => {
        notice.textContent = MESSAGES[error.name] || `The passkey could not be used. ${error.message}`;
        notice.hidden = false;
      });
    });
  }

  const resumed = document.querySelector("form[data-resume]");
  if (resumed) resumed.requestSubmit();
})();
