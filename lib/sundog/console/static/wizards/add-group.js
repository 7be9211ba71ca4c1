// The wizard "Add group". In a cluster it applies the new group; without one it adds the group to the draft.
import { change, differenceLines } from "../actions/configuration.js";
import { callOperation } from "../base/api.js";
import { h, redraw } from "../base/dom.js";
import { MAIN, draftOf } from "../base/draft.js";
import { groupState } from "../base/health.js";
import { learnTranslations, t, translate } from "../base/language.js";
import { link } from "../base/route.js";
import { banner, button, errorBanner, loading, state } from "../base/widgets.js";
import { failureCard, methodLogs } from "../views/group-failures.js";
import { checkStep, isLinux, networkStep, placementStep, purposeStep, serviceStep } from "./group-steps.js";
import { riskFields } from "./risk-fields.js";
import { continueTo, passesUpTo, reviewFindings, whenPlanned, wizardFrame } from "./steps.js";
import { WizardState, afterLogin, callWizard } from "./wizard-state.js";

const RETRY_MS = 2000;
const wizards = new Map();

/** `base` is the configuration that gets the group: in a cluster the active one, so that nothing else is applied. */
class GroupWizard extends WizardState {
  base = null;
  baseFailure = null;
  inventory = null;
  isAsking = false;
  hasChanged = false; // whether the last look at the nodes has changed the reviewed result
  added = ""; // the group that was just applied
  isExtended = false; // whether that group existed before
  #exportAt = 0;

  constructor(name, platform) {
    super(`group ${name}`, "group", (self) => ({ draft: self.base?.files, inventory: self.inventory, platform }));
    this.name = name;
    this.platform = platform;
  }

  /** Follows the cluster's configuration. A node can know of a new version before it has the files. */
  async follow(version) {
    if (this.base?.version >= version || Date.now() < this.#exportAt) return;
    this.#exportAt = Infinity;
    const answer = await afterLogin(() => callOperation(this.name, "export"));
    this.#exportAt = Date.now() + RETRY_MS;
    this.baseFailure = answer.ok ? null : answer;
    if (answer.ok) this.base = { files: { [MAIN]: answer.source, ...answer.files }, version: answer.version };
    redraw();
  }

  async askNodes() {
    this.isAsking = true;
    this.inventory = await afterLogin(() => callOperation(this.name, "inventory"));
    learnTranslations(this.inventory, true);
    this.isAsking = false;
    redraw();
  }
}

// The nodes are asked again at each visit.
addEventListener("hashchange", () => wizards.clear());

function wizardOf(cluster) {
  const name = cluster?.name ?? "";
  if (!wizards.has(name)) {
    wizards.set(name, new GroupWizard(name, cluster?.status.platform));
    if (cluster) wizards.get(name).askNodes();
  }
  return wizards.get(name);
}

function describeGap({ node, code, error }) {
  const sentences = {
    "no-inventory": t("The nodes could not be asked what they have."),
    "unreachable": t("{node} does not reply, so its pools, zones and services are not listed.", { node }),
    "incomplete": t("The list of {node} is incomplete.", { node }),
  };
  return h("p", sentences[code] ?? sentences.incomplete, code !== "unreachable" && ` (${translate(error)})`);
}

function inventoryNotice(wizard) {
  const gaps = wizard.plan?.offers.gaps ?? [];
  const nodes = Object.keys(wizard.inventory?.nodes ?? {}).join(", ");
  const again = button(t("Look again"), () => wizard.isAsking || wizard.askNodes(), { class: "quiet" });
  const status = wizard.isAsking
    ? h("span.state.busy", { "aria-busy": true }, t("Asking the nodes…"))
    : h("span.muted", nodes && t("Listed by {nodes}.", { nodes }));
  const isUseful = stepsOf(wizard)[wizard.step].isListed || wizard.isAsking || gaps.length > 0;
  return [
    gaps.length > 0 && banner("warn", h("div", gaps.map(describeGap))),
    isUseful && h("div.tools", { role: "status" }, status, again),
  ];
}

function describeKeys({ type, needs, resource, recovery, ...keys }) {
  return Object.entries(keys).map(([key, value]) => h("span", h("span.muted", `${key} `), [value].flat().join(", ")));
}

const groupName = ({ plan }) => plan.extends || plan.values.name;

function summary(wizard) {
  const { group } = wizard.plan;
  const describeEffect = (keys) => keys.recovery
    ? t("Reports a failure of {name}, and restarts nothing", { name: keys.resource })
    : t("Restarts {name} if it fails", { name: keys.resource });
  const entry = ([name, keys]) => h("li",
    h("div", h("strong", name), " ", h("span.tag", keys.type)),
    h("div.words", describeKeys(keys)),
    keys.needs && h("small.muted", t("Starts after {names}", { names: keys.needs.join(", ") })),
    keys.resource && h("small.muted", describeEffect(keys)));
  const fact = (label, text) => text && h("div", h("dt", label), h("dd", text));
  return [
    h("dl.facts",
      fact(t("Group name"), groupName(wizard)),
      fact(t("Nodes, in order of preference"), group.nodes?.join(", ")),
      fact(t("Start only after these groups"), group.after?.join(", "))),
    h("section", h("h3", t("Resources, in start order")), h("ol.chain", Object.entries(group.resources).map(entry))),
    group.monitors && h("section", h("h3", t("Monitors")), h("ul.chain", Object.entries(group.monitors).map(entry))),
    h("details", h("summary", t("Changes to the files")), differenceLines(wizard.plan.difference)),
  ];
}

function reviewStep(wizard) {
  return [
    wizard.hasChanged && banner("warn", t("The nodes or the configuration have changed. Review the group again.")),
    riskFields(wizard),
    wizard.plan.files && summary(wizard),
    reviewFindings(wizard, stepsOf(wizard)),
  ];
}

function stepsOf(wizard) {
  const choose = (kind) => {
    if (kind !== wizard.answers.kind) wizard.reset();
    wizard.set({ kind });
    continueTo(wizard, stepsOf(wizard), 1);
  };
  // A group that gains zones has its network, checks and nodes already.
  const isNew = !wizard.plan?.extends;
  return [
    {
      label: t("Purpose"),
      title: t("What should the cluster keep running?"),
      fields: /^kind$/,
      manual: "builder.html#add-a-group",
      draw: () => purposeStep(wizard, choose),
    },
    {
      label: t("Service and storage"),
      title: t("What runs, and where is its data?"),
      fields: new RegExp("^(zone.*|service.*|pool.*|storage|dataset|engine|data|home|sid|listener|protocol|path"
        + "|share_name|start|stop|user|background)$"),
      keeps: ["storage", "pool"],
      isListed: true,
      manual: "reference/resources.html",
      draw: () => serviceStep(wizard),
    },
    isNew && !isLinux(wizard) && {
      label: t("Network"),
      title: t("How do clients reach it?"),
      fields: /^(network|address|clients)$/,
      isListed: true,
      manual: "reference/resources/floating-ip.html",
      draw: () => networkStep(wizard),
    },
    isNew && {
      label: t("Health check"),
      title: t("How does the cluster know that it works?"),
      intro: t("After a failed check the resource is restarted. If that does not help, the group fails over."),
      fields: /^(check|port|url|probe|sql_.*)$/,
      manual: "reference/monitors.html",
      draw: () => checkStep(wizard),
    },
    isNew && {
      label: t("Name and nodes"),
      title: t("Where may it run?"),
      fields: /^(name|nodes|after)$/,
      manual: "reference/placement.html",
      draw: () => placementStep(wizard),
    },
    {
      label: t("Review"),
      title: isNew ? t("Review the new group") : t("Review the additions"),
      intro: t("Nothing has been changed yet."),
      draw: () => reviewStep(wizard),
    },
  ].filter(Boolean);
}

/** Asks the nodes once more, because a pool or a zone may have gone since it was chosen. */
async function apply(wizard, cluster) {
  const reviewed = JSON.stringify(wizard.plan.difference);
  await wizard.askNodes();
  await wizard.settle();
  wizard.hasChanged = false;
  const isShown = wizards.get(cluster.name) === wizard && wizard.step === stepsOf(wizard).length - 1;
  if (!isShown || !passesUpTo(wizard, stepsOf(wizard), wizard.step)) return;
  wizard.hasChanged = JSON.stringify(wizard.plan.difference) !== reviewed;
  if (wizard.hasChanged || !wizard.plan.files) return;
  const { [MAIN]: source, ...files } = wizard.plan.files;
  const name = groupName(wizard);
  const isExtended = Boolean(wizard.plan.extends);
  change(cluster, "apply", { source, files }, wizard.base.version, {
    title: isExtended ? t("Extend group {group}", { group: name }) : t("Add group {group}", { group: name }),
    confirm: t("Apply"),
    command: (yes) => ["apply", MAIN, yes],
    undone: () => {},
    done: () => {
      wizard.reset();
      Object.assign(wizard, { added: name, isExtended });
    },
  });
}

/** Adds the group to the editor's draft, which may hold other changes. */
async function addToDraft(wizard, cluster) {
  const draft = draftOf(wizard.name, wizard.platform);
  draft.refresh(cluster?.status.config_version);
  await draft.queue;
  const { answers, inventory, platform } = wizard;
  const plan = await callWizard("group", { draft: draft.files, inventory, platform, answers });
  if (!plan.files) {
    const conflict = { error: t("The group conflicts with the editor's draft. Apply or discard that draft first.") };
    wizard.failure = plan.ok ? conflict : plan;
    return;
  }
  draft.set(plan.files);
  wizard.reset();
  location.hash = cluster ? link(cluster, "configuration") : "#/builder";
}

function finishButtons(wizard, cluster) {
  const action = (label, act, tone) => {
    const run = () => whenPlanned(wizard, () => wizard.plan.files && act(wizard, cluster));
    return button(label, run, { class: tone, "aria-disabled": wizard.busy || !wizard.plan.files });
  };
  if (!cluster) return action(t("Add to the draft"), addToDraft, "primary");
  return [action(t("Continue in the editor"), addToDraft), action(t("Check and apply"), apply, "primary")];
}

/** Says why the new group does not run, or that it runs only after a failure. */
function startNotice(group) {
  const why = h("p", translate(group.why));
  const hasFailed = group.failures.length > 0;
  if (group.state === "online") return hasFailed && banner("warn", t("The group runs, but it has failed before."));
  if (hasFailed) return banner("bad", h("div", h("strong", t("The group failed to start.")), why));
  return group.state !== "starting" && group.why && why;
}

function addedPage(wizard, cluster) {
  const name = wizard.added;
  const group = cluster.status.groups[name];
  const title = wizard.isExtended
    ? t("Group {group} was extended", { group: name })
    : t("Group {group} was added", { group: name });
  const card = h("section.card.wizard-done",
    h("h2", title),
    h("p", { role: "status" },
      group && [state(groupState(cluster.status, name)), " ", group.owner && h("span.tag", group.owner)]),
    group && startNotice(group),
    group?.state === "online"
      && h("p.muted", t("Move the group to each standby once, before you rely on its failover.")),
    h("div.tools",
      h("a.button.primary", { href: link(cluster, "groups", name) }, t("Open the group")),
      button(t("Add another group"), () => wizards.clear())));
  return [card, group && failureCard(cluster, name, methodLogs(cluster, name))];
}

export function addGroup(cluster) {
  const wizard = wizardOf(cluster);
  if (cluster) {
    wizard.follow(cluster.status.config_version);
  } else {
    const draft = draftOf("");
    draft.refresh();
    wizard.base = draft.files && { files: draft.files };
  }
  if (wizard.added) return addedPage(wizard, cluster);
  if (wizard.base) wizard.refresh();
  // The plan may lose steps while a later one is open, as when another operator protects the zone's pool.
  const last = stepsOf(wizard).length - 1;
  if (wizard.step > last) wizard.goTo(last);
  const isListing = cluster && wizard.step > 0 && !wizard.inventory;
  const waiting = !wizard.base && (wizard.baseFailure ? errorBanner(wizard.baseFailure) : loading());
  return wizardFrame(wizard, {
    title: t("Add group"),
    steps: stepsOf(wizard),
    finish: () => finishButtons(wizard, cluster),
    notice: cluster && wizard.step > 0 && inventoryNotice(wizard),
    waiting: waiting || (isListing && h("p.empty", t("Listing the pools can take a minute on hosts with many disks."))),
  });
}
