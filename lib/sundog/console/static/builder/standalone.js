// The page frame of `sundog builder`, which has no cluster and no login.
import { actionDialog } from "../actions/dialog.js";
import { call, session } from "../base/api.js";
import { h, mount, redraw } from "../base/dom.js";
import { runWithoutConsole } from "../base/draft.js";
import { preferredLanguage, setLanguage, t } from "../base/language.js";
import { button } from "../base/widgets.js";
import { preferencesMenu, setTheme } from "../views/user-menu.js";
import { wizardOfRoute } from "../wizards/wizards.js";
import { builder } from "./builder.js";

const RETRY_MS = 2000;

const focusContent = () => document.querySelector("main").focus({ preventScroll: true });

function sidebar() {
  return h("header.sidebar",
    button(t("Skip to content"), focusContent, { class: "skip" }),
    h("div.brand",
      h("img", { src: "static/logo.svg", alt: "" }),
      "Sundog",
      h("small", document.documentElement.dataset.version)),
    h("nav", { "aria-label": t("Views") },
      h("a", { href: "#/builder", "aria-current": "page" }, t("Configuration builder")),
      h("a", { href: "manual/index.html", target: "sundog-manual" }, t("Manual"))),
    preferencesMenu());
}

function content() {
  document.title = `${t("Configuration builder")} · Sundog`;
  return [
    h("div.page-head",
      h("h1", t("Configuration builder")),
      h("span.muted", t("No cluster is connected. To keep your work, export it."))),
    h("div.stack", { key: location.hash }, wizardOfRoute() ?? builder()),
  ];
}

function page() {
  return [sidebar(), h("main", { key: "content", tabindex: -1 }, content()), actionDialog()];
}

// Another run may have the same port and another file, and the path holds the token of this run.
session.user = location.pathname;
setTheme(localStorage.theme ?? "auto");
const [opened] = await Promise.all([call("GET", "builder/opened"), setLanguage(preferredLanguage())]);
runWithoutConsole(opened.files);
mount(document.getElementById("console"), page);
setInterval(redraw, RETRY_MS);
addEventListener("hashchange", () => {
  focusContent();
  scrollTo(0, 0);
  redraw();
});
