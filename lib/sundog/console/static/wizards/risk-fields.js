// The questions about risks that only the user can accept. No answer is preselected.
import { t } from "../base/language.js";
import { radioField } from "./fields.js";

function choiceField(wizard, field, legend, waitText, acceptText) {
  const [wait, accept] = wizard.plan.choices[field] ?? [];
  return radioField(wizard, field, legend, [
    { value: wait, title: t("Wait for an operator"), text: waitText },
    { value: accept, title: t("Fail over unattended"), text: acceptText },
  ]);
}

export function unfencedGuestsField(wizard) {
  return choiceField(wizard, "unfenced_vms", t("If a virtual machine without a fence device falls silent"),
    t("Shared storage moves when you confirm that the machine is off"), t("A pause can corrupt shared storage"));
}

export function riskFields(wizard) {
  const limit = wizard.plan.choices.max_loss?.[1];
  return [
    unfencedGuestsField(wizard),
    choiceField(wizard, "max_loss", t("If the owner of the replica fails"),
      t("No write is lost unless you accept that"), t("The writes of up to {limit} are lost", { limit })),
    choiceField(wizard, "lost_half", t("If a half of the mirror vanishes together with the owner"),
      t("No write is lost unless you accept that"), t("The last writes may be lost")),
  ];
}
