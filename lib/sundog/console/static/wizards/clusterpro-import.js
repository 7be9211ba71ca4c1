// Starts the wizard "New cluster" from an uploaded clp.conf, and shows the report of the import.
import { h, redraw } from "../base/dom.js";
import { download, toBase64 } from "../base/files.js";
import { t, translate } from "../base/language.js";
import { banner, button, errorBanner } from "../base/widgets.js";
import { callWizard } from "./wizard-state.js";

const MAX_UPLOAD_MIB = 8;
const MAX_FAULTS = 20;

async function convert(upload) {
  if (upload.size > MAX_UPLOAD_MIB * 2 ** 20) {
    return { error: t("{name} is larger than {n} MiB.", { name: upload.name, n: MAX_UPLOAD_MIB }) };
  }
  try {
    return await callWizard("clusterpro", { name: upload.name, content: await toBase64(upload) });
  } catch (error) {
    return { error: error.message };
  }
}

/** A refused upload leaves the answers and an earlier import as they are. */
async function take(wizard, input) {
  const [upload] = input.files;
  if (!upload || (wizard.isBegun && !confirm(t("Discard all answers in this wizard?")))) return;
  wizard.busy = true;
  const answer = await convert(upload);
  input.value = "";
  wizard.busy = false;
  wizard.uploadFailure = answer.ok ? null : answer;
  if (answer.ok) {
    wizard.reset();
    wizard.imported = answer;
    wizard.store();
  }
  redraw();
}

function refusal(failure) {
  const more = (failure.fields?.problems ?? []).slice(1, MAX_FAULTS);
  const line = (fault) => h("li", `${fault.file}:${fault.line}:${fault.column}: ${translate(fault.text)}`);
  return [errorBanner(failure), more.length > 0 && h("ul.report-notes", more.map(line))];
}

export function importReport({ report, report_text: text }) {
  const note = (entry) => h("li",
    entry.line > 1 && h("span.tag", t("line {n}", { n: entry.line })),
    " ",
    translate(entry.text),
    h("span.remedy", translate(entry.action)));
  const section = (label, notes) => notes.length > 0 && h("details",
    h("summary", `${label} (${notes.length})`),
    h("ul.report-notes", notes.map(note)));
  const { "carried over": kept, changed, "not supported": lost } = report.counts;
  return h("section",
    h("h3", t("Report of the import")),
    h("p", t("Settings carried over: {kept}. Changed: {changed}. Not supported: {lost}.", { kept, changed, lost })),
    section(t("Left for you to do"), report.todo),
    section(t("Assumptions of the import"), report.assumed),
    section(t("Where Sundog behaves differently"), report.safety),
    section(t("Commands for the cut-over"), report.steps),
    h("div", button(t("Save the full report"), () => download("report.txt", translate(text)))));
}

export function startStep(wizard) {
  const { imported, uploadFailure } = wizard;
  const input = h("input.hidden", { type: "file", onchange: (event) => take(wizard, event.target) });
  return [
    h("div.upload",
      h("div",
        h("strong", t("Moving from CLUSTERPRO or EXPRESSCLUSTER?")),
        h("p.muted", t("Upload clp.conf, or a tar archive of it and its scripts folder. Passwords are not copied."))),
      h("label.button", t("Upload clp.conf"), input)),
    uploadFailure && refusal(uploadFailure),
    imported && banner("good", t("The file was imported. The next steps show its values.")),
    imported && importReport(imported),
    h("p", h("a", { href: "#/builder" }, t("Edit cluster.yaml directly, or continue a draft"))),
  ];
}
