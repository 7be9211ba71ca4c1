// Shows a finding of a wizard, with the commands that resolve it.
import { h } from "../base/dom.js";
import { translate } from "../base/language.js";

export const isError = (finding) => finding.severity === "error";

function sentence({ fields, text, remedy }) {
  const commands = fields?.run?.split("\n").map((command) => [h("br"), h("code", command)]);
  return [translate(text), remedy && h("span.remedy", translate(remedy)), commands];
}

export function findingLine(finding) {
  return h("p.state.finding", { class: isError(finding) ? "bad" : "warn" }, h("span", sentence(finding)));
}
