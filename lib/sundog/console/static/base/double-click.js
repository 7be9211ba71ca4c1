// Ignores the second click of a double click in dialogs and wizards, where the first may have brought up another step.

const STEP_CONTROLS = "dialog button, .wizard button, .wizard .option";

addEventListener("click", (event) => {
  if (event.detail < 2 || !event.target.closest(STEP_CONTROLS)) return;
  event.preventDefault();
  event.stopPropagation();
}, true);
