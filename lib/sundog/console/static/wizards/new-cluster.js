// The wizard "New cluster". Its result becomes the builder's draft, which the user exports.
import { h } from "../base/dom.js";
import { MAIN, draftOf } from "../base/draft.js";
import { t } from "../base/language.js";
import { banner, button } from "../base/widgets.js";
import { alertsStep, fencingStep, linksStep, nodesStep, tieBreakerStep } from "./cluster-steps.js";
import { importReport, startStep } from "./clusterpro-import.js";
import { reviewFindings, whenPlanned, wizardFrame } from "./steps.js";
import { survivalTable } from "./survival.js";
import { WizardState } from "./wizard-state.js";

const SECRET = /^\/etc\/sundog\/([\w-]+)$/;
let wizard;

function installation({ values, secrets }) {
  const command = (line) => h("code", line);
  const names = secrets.map((path) => SECRET.exec(path)?.[1]).filter(Boolean);
  const stored = names.map((name) => command(`sundog secret set ${name}`));
  const create = [command(`sundog init --name ${values.cluster}`), command("sundog invite"), command("sundog join")];
  return h("details",
    h("summary", t("How to put it on the hosts")),
    h("ol.report-notes",
      h("li", t("Create the cluster on the first host, and join the others:"), create),
      stored.length > 0 && h("li", t("Store the passwords on every host:"), stored),
      h("li", t("Export the files in the editor, and install them on every host:"), command(`sundog apply ${MAIN}`)),
      h("li", t("Start Sundog on every host:"), command("svcadm enable -r sundog"))));
}

function reviewStep() {
  const { plan, imported } = wizard;
  const cutOver = { href: "manual/from-clusterpro.html#cut-over", target: "sundog-manual" };
  return [
    plan.survival && survivalTable(plan.survival),
    plan.files && !plan.usable && banner("warn", t("The import has errors that you can correct in the editor.")),
    reviewFindings(wizard, steps()),
    imported && importReport(imported),
    plan.files && h("details", h("summary", MAIN), h("pre", plan.files[MAIN])),
    // A site that runs CLUSTERPRO must stop it first, which the manual describes.
    plan.files && !imported && installation(plan),
    imported && h("p", h("a", cutOver, t("How to cut over from CLUSTERPRO"))),
  ];
}

function steps() {
  const isSingle = wizard.plan && !wizard.has("nodes");
  const ofClusters = [
    {
      label: t("Heartbeat links"),
      title: t("Which networks carry heartbeats?"),
      intro: t("Use two networks that share no switch. Check each prefix length, which may be a guess."),
      fields: /^(links|link\..*|network\..*|timeout)$/,
      manual: "reference/configuration.html",
      draw: () => linksStep(wizard),
    },
    {
      label: t("Tie-breaker"),
      title: t("What decides when the nodes lose contact?"),
      intro: t("Groups run only with a majority of the votes. An even number of nodes needs one more vote."),
      fields: /^(tie_breaker|no_tie_breaker|quorum_device|witness_address|ping_targets)$/,
      manual: "quorum.html",
      draw: () => tieBreakerStep(wizard),
    },
    {
      label: t("Fencing"),
      title: t("How is a failed node kept from writing?"),
      intro: t("Use a fence device if the nodes share disks."),
      fields: /^(fence|unfenced_vms$)/,
      manual: "reference/fencing.html",
      draw: () => fencingStep(wizard),
    },
  ];
  return [
    {
      label: t("Starting point"),
      title: t("Plan a new cluster"),
      intro: t("The wizard writes cluster.yaml, and contacts no host. To start from nothing, choose Next."),
      manual: "builder.html#plan-a-new-cluster",
      draw: () => startStep(wizard),
    },
    {
      label: t("Nodes"),
      title: t("Which hosts form the cluster?"),
      intro: t("Give each node's own address in every network that it uses, separated by commas."),
      fields: /^(cluster|nodes|node\..*)$/,
      manual: "reference/configuration.html",
      draw: () => nodesStep(wizard),
    },
    ...isSingle ? [] : ofClusters,
    {
      label: t("Alerts"),
      title: t("Who is told about a failure?"),
      intro: t("Fill in the channels that you use."),
      fields: /^(alerts|mail_.*|webhook_url|snmp_server)$/,
      manual: "reference/alerts.html",
      draw: () => alertsStep(wizard),
    },
    {
      label: t("Review"),
      title: t("Review the new cluster"),
      draw: reviewStep,
    },
  ];
}

/** Makes the result the builder's draft, and opens `place`. */
async function finish(place) {
  const draft = draftOf("");
  draft.refresh();
  await draft.queue;
  if (draft.changed && !confirm(t("The editor has another draft of a new cluster. Replace it?"))) return;
  draft.set(wizard.plan.files);
  wizard.reset();
  location.hash = place;
}

function finishButtons() {
  const action = (label, place, isReady, tone) => {
    const run = () => whenPlanned(wizard, () => isReady() && finish(place));
    return button(label, run, { class: tone, "aria-disabled": wizard.busy || !isReady() });
  };
  return [
    action(t("Continue with a group"), "#/builder/add-group", () => wizard.plan.usable),
    action(t("Continue in the editor"), "#/builder", () => wizard.plan.files, "primary"),
  ];
}

export function newCluster() {
  wizard ??= new WizardState("cluster", "cluster", (self) => ({ imported: self.imported?.files }));
  wizard.refresh();
  return wizardFrame(wizard, { title: t("New cluster"), steps: steps(), finish: finishButtons });
}
