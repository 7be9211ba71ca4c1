// Greys out the actions that a cluster does not offer. They keep the focus, and say why when they are pressed.
import { whyUnavailable, whyUnsupported } from "../base/capabilities.js";
import { t } from "../base/language.js";
import { button } from "../base/widgets.js";
import { openDialog } from "./dialog.js";

export function greyedButton(cluster, label, reason) {
  const explain = () => openDialog(cluster, { title: t("Not available: {text}", { text: label }), text: reason });
  return button(label, explain, { class: "unsupported", "aria-disabled": true, title: reason });
}

/** Returns the button of an action, which is greyed out unless the cluster offers the operation `key` now. */
export function actionButton(cluster, key, label, onclick, group) {
  const reason = whyUnavailable(cluster, key, group);
  return reason ? greyedButton(cluster, label, reason) : button(label, onclick);
}

/** Returns a field of a dialog, which is greyed out and stays empty unless the cluster offers the option `key`. */
export function optionField(cluster, key, field, groups = [undefined]) {
  const unsupported = groups.map((group) => whyUnsupported(cluster, key, group)).find(Boolean);
  if (!unsupported) return field;
  return { name: field.name, label: field.label, value: field.value === false ? false : "", unsupported };
}
