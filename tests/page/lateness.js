// A reporter for `node --test`. It says "late" if all that went wrong is that waits for the page ran
// out. Only such a run gets a second try in CI.
"use strict";

const BROKEN = "not only late: ";

module.exports = async function* (events) {
  let is_late = false,
    is_broken = false;
  for await (const { type, data } of events) {
    if (type === "test:stdout" && data.message.includes(BROKEN)) is_broken = true;
    if (type !== "test:fail" || data.details.error.failureType === "subtestsFailed") continue;
    if (data.details.error.cause?.name === "TimeoutError") is_late = true;
    else is_broken = true;
  }
  if (is_late && !is_broken) yield "late\n";
};

/// Tells the reporter of a cause that a wait which ran out would hide.
const note_broken = (why) => console.log(BROKEN + why);

/// `status()` gives the status of a playground, in JSON.
function note_deaths(status) {
  try {
    for (const { name, restarts } of JSON.parse(status()).nodes)
      if (restarts > 0) note_broken(`${name} has died`);
  } catch (error) {
    note_broken(error);
  }
}

Object.assign(module.exports, { note_broken, note_deaths });
