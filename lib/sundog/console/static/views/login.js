// The login form: a page at first, and a dialog over the page when a session has ended, so that no input is lost.
import { logIn, session } from "../base/api.js";
import { h } from "../base/dom.js";
import { t } from "../base/language.js";
import { labelled, errorBanner } from "../base/widgets.js";

let refused = null;
let interrupted = null; // the element that had the focus when the session ended

async function submit(event) {
  event.preventDefault();
  const { user, password } = event.target.elements;
  refused = null;
  const answer = await logIn(user.value.trim(), password.value);
  refused = answer.ok ? null : answer;
  password.value = "";
}

function form() {
  const focusIf = (wanted) => (input) => wanted && input.focus();
  return h("form.stack", { onsubmit: submit },
    refused && errorBanner({ title: t("The login failed"), ...refused }),
    session.logins.includes("password") && [
      labelled(t("User"), h("input", { name: "user", autocomplete: "username", autocapitalize: "none", required: true,
        value: session.user, created: focusIf(!session.user) })),
      labelled(t("Password"), h("input", { name: "password", type: "password", autocomplete: "current-password",
        required: true, created: focusIf(session.user) })),
      h("button.primary", t("Log in"))],
    session.logins.includes("oidc")
      && h("a.button", { href: "login/oidc", target: session.user && "_blank" }, t("Log in with single sign-on")));
}

export function loginPage(preferences) {
  return h("main.login", { tabindex: -1 },
    h("div.card.stack", h("h1.brand", h("img", { src: "static/logo.svg", alt: "" }), "Sundog"), form()), preferences);
}

function restoreFocus() {
  interrupted.focus({ preventScroll: true });
  interrupted = null;
  if (document.activeElement !== document.body) return;
  (document.querySelector("dialog[open]") ?? document.querySelector("main")).focus({ preventScroll: true });
}

/** Returns the dialog while the session has ended. It is removed and never closed, so the browser restores no focus. */
export function loginDialog() {
  if (!session.ended) {
    if (interrupted) queueMicrotask(restoreFocus);
    return null;
  }
  interrupted ??= document.activeElement;
  return h("dialog.narrow", { key: "login", "aria-labelledby": "ended", created: (dialog) => dialog.showModal(),
    onclose: (event) => event.target.showModal() },
  h("div.stack", h("h2", { id: "ended" }, t("Your session has ended")),
    h("p", t("Log in to continue. Your input is kept.")), form()));
}
