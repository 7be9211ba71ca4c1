// Examining one host: is it as Sundog needs it, and its logs as an archive.
import { ask } from "../base/api.js";
import { h } from "../base/dom.js";
import { download, fromBase64 } from "../base/files.js";
import { said, t } from "../base/language.js";
import { banner } from "../base/widgets.js";
import { flagField } from "./dialog.js";

const hostField = ({ status }) => ({ name: "node", label: t("Host"), value: status.node, options: Object.keys(status.nodes) });

export const checkHost = (cluster) => ({
  fields: [hostField(cluster)], command: () => ["check", "--here"], run: (words) => ask(cluster.name, "check-host", words),
  result: ({ lacks, warnings, text }) => [banner(lacks.length ? "bad" : "good", said(text)),
    lacks.map((one) => h("p.state.bad", said(one))), warnings.map((one) => h("p.state.warn", said(one)))],
});

export const collect = (cluster) => ({
  fields: [hostField(cluster), flagField("anonymous", t("Replace names and addresses"))],
  command: ({ anonymous }) => ["collect", anonymous && "--anonymous"],
  async run(words) {
    const { content, ...answer } = await ask(cluster.name, "collect", words);
    if (answer.ok) download(answer.file, fromBase64(content));
    return answer;
  },
  result: ({ file, missing }) => [banner("good", t("Look through {name} before you send it.", { name: file })),
    Object.entries(missing).map(([part, why]) => h("p.state.warn", `${part}: ${said(why)}`))],
});
