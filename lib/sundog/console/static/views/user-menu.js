// The one menu for the user's language, theme and time zone, and for logging out.
import { logOut, session } from "../base/api.js";
import { h } from "../base/dom.js";
import { hasDrafts } from "../base/draft.js";
import { BROWSER_ZONE, LANGUAGES, language, setLanguage, t, timeZone } from "../base/language.js";
import { choices, menu, separator } from "../base/menu.js";
import { button } from "../base/widgets.js";

export function setTheme(theme) {
  localStorage.theme = theme;
  document.documentElement.dataset.theme = theme;
}

function chooseLanguage(code) {
  localStorage.language = code;
  setLanguage(code);
}

function confirmLogOut() {
  if (!hasDrafts() || confirm(t("A draft has not been applied. Log out and discard it?"))) logOut();
}

function preferences() {
  const themes = [["auto", t("Auto")], ["light", t("Light")], ["dark", t("Dark")]];
  const zones = [BROWSER_ZONE, "UTC"].map((zone) => [zone, zone]);
  return [
    choices(t("Language"), Object.entries(LANGUAGES), language, chooseLanguage),
    choices(t("Theme"), themes, localStorage.theme, setTheme),
    BROWSER_ZONE !== "UTC" && choices(t("Time zone"), zones, timeZone(), (zone) => { localStorage.zone = zone; }),
  ];
}

/** The menu of a page on which nobody is logged in. */
export function preferencesMenu() {
  const label = t("Language and theme");
  return h("div.user-menu", menu(label, preferences(), h("span.name", label)));
}

export function userMenu() {
  const avatar = h("span.avatar", { "aria-hidden": true, "data-letter": session.user[0] });
  const face = [avatar, h("span.name", session.user)];
  const items = [
    h("a", { href: "#/tokens" }, t("API tokens")),
    session.administrator && h("a", { href: "#/connections" }, t("Cluster connections")),
    h("a", { href: "manual/index.html", target: "_blank" }, t("Manual")),
    separator(),
    preferences(),
    separator(),
    button(t("Log out"), confirmLogOut),
  ];
  return h("div.user-menu", menu(t("User menu of {user}", { user: session.user }), items, face));
}
