// The visitor's own key, on the page of a playground: a put or a get at one member, and its answer.
// cli/playground/page_key.h describes the calls.
"use strict";

const MOST_ANSWERS = 4;
const MOST_LETTERS = 200; // of a value that is shown. Others may have put a longer one

/// [text, "good" | "bad", more]
function answer_in_words({ outcome, value, revision, error }, { put, serializable }) {
  const is_put = put !== undefined;
  if (outcome === "unknown")
    return ["No OK: the outcome is unknown.", "bad", `It may still be applied. ${error}`];
  if (outcome !== "ok") return [is_put ? "No OK: not applied." : "No answer.", "bad", error];
  const doubt = serializable ? ". It may be old: only this member was asked." : "";
  const at = `at revision ${with_commas(revision)}${doubt}`;
  if (is_put) return ["OK", "good", at];
  if (value === undefined) return ["No such key", "good", at];
  const shown = value.length > MOST_LETTERS ? `${value.slice(0, MOST_LETTERS)}…` : value;
  return [`“${shown}”`, "good", at];
}

async function call_key(call) {
  // A header holds only ASCII.
  const escape = (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`;
  const headers = { "Holdfast-Key": JSON.stringify(call).replace(/[^ -~]/g, escape) };
  try {
    const answer = await fetch("key", { method: "POST", headers });
    if (answer.ok) return await answer.json();
    const was_refused = answer.status < 500;
    if (was_refused) return { outcome: "failed", error: await answer.text() };
  } catch {
    // The playground may have sent it on before.
  }
  return { outcome: "put" in call ? "unknown" : "failed", error: "The playground did not answer." };
}

function offer_key(form, model) {
  const { member, value, get } = form.elements;
  const answers = form.querySelector("ol");
  member.append(...model.names.map((name) => make("option", {}, name)));
  const ask = async (what, call) => {
    const result = make("b", {}, "…");
    const more = make("span", { className: "soft" });
    answers.prepend(make("li", {}, `${what} at ${member.value}: `, result, " ", more));
    while (answers.children.length > MOST_ANSWERS) answers.lastChild.remove();
    const answer = await call_key({ member: member.selectedIndex, ...call });
    const [text, kind, details] = answer_in_words(answer, call);
    Object.assign(result, { textContent: text, className: kind });
    const named = (text, { name, address }) => text.replaceAll(address, name);
    more.textContent = model.members.reduce(named, details);
  };
  form.onsubmit = (event) => {
    event.preventDefault();
    ask(`Put “${value.value}”`, { put: value.value.toWellFormed() });
  };
  for (const button of get)
    button.onclick = () =>
      ask(`${capital(button.value)} get`, { serializable: button.value === "serializable" });
  form.hidden = false;
}
