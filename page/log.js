// What follows from the members' logs. A log is what a member has told of it: {last, commit,
// terms}. `terms` has the newest few, oldest first, each as {term, first}. Draws nothing.
"use strict";

/// Undefined if the member has not told it.
function term_at({ terms, last }, index) {
  return index <= last ? terms.findLast(({ first }) => first <= index)?.term : undefined;
}

/// The first index at which two logs are known to have different entries; Infinity: there is none.
function parting_of(a, b) {
  const differs = (index) => Math.abs(term_at(a, index) - term_at(b, index)) > 0;
  return Math.min(...[...a.terms, ...b.terms].map(({ first }) => first).filter(differs));
}

/// The entries of a log from `begin` on, as runs of one term that are all committed, or all not:
/// {term, first, last, is_committed}.
function runs_of(log, begin) {
  return log.terms.flatMap(({ term, first }, i) => {
    const last = (log.terms[i + 1]?.first ?? log.last + 1) - 1;
    const from = Math.max(first, begin);
    return [
      { term, first: from, last: Math.min(last, log.commit), is_committed: true },
      { term, first: Math.max(from, log.commit + 1), last, is_committed: false },
    ].filter((run) => run.first <= run.last);
  });
}

/// Logs have thousands of entries, and the few that matter must be seen. So the axis is cut at
/// marks: where terms begin, where logs part, and where a log stands still. Each stretch between
/// two marks gets some room, however long it is.
class LogAxis {
  static TERMS = 4; // so many of the newest are shown
  static CELLS = 5; // the room of a long stretch, in entries
  static NEWEST_CELLS = 12;
  static FEWEST_CELLS = 24; // of the whole axis

  /// `logs`: each also has `stands`. `rate`: how many entries come in a second.
  constructor(logs, rate) {
    const end = Math.max(...logs.map(({ last }) => last)) + 1;
    const sorted = (indexes) => [...new Set(indexes)].sort((a, b) => a - b);
    this.partings = sorted(pairs_of(logs).map(([a, b]) => parting_of(a, b))).filter(isFinite);
    const starts = sorted(logs.flatMap(({ terms }) => terms.map(({ first }) => first)));
    const standing = logs.filter(({ stands }) => stands);
    const fixed = [...this.partings, ...standing.flatMap((log) => [log.commit + 1, log.last + 1])];
    // Some entries before the oldest mark show what the logs have in common.
    const oldest = Math.min(...fixed, starts.at(-LogAxis.TERMS) ?? starts[0]);
    this.begin = starts.findLast((first) => first < oldest) ?? starts[0];
    this.marks = sorted([...starts, ...fixed]).filter((at) => at >= this.begin && at < end);
    // The members answer at different moments. Within two seconds of entries that hardly shows.
    const newest = end - Math.max(LogAxis.NEWEST_CELLS, 2 ** Math.ceil(Math.log2(2 * rate + 1)));
    this.cuts = [...this.marks, ...(newest > this.marks.at(-1) ? [newest] : []), end];
    this.places = [0];
    this.cuts.slice(1).forEach((cut, i) => {
      const most = cut === end ? LogAxis.NEWEST_CELLS : LogAxis.CELLS;
      this.places.push(this.places[i] + Math.min(cut - this.cuts[i], most));
    });
    this.cells = Math.max(this.places.at(-1), LogAxis.FEWEST_CELLS);
  }

  /// Where this entry begins, in percent.
  at(index) {
    const i = this.cuts.findLastIndex((cut, k) => cut <= index && k < this.cuts.length - 1);
    if (i < 0) return 0;
    const share = (index - this.cuts[i]) / (this.cuts[i + 1] - this.cuts[i]);
    return (100 * (this.places[i] + share * (this.places[i + 1] - this.places[i]))) / this.cells;
  }
  /// The entries that have a cell of their own.
  single_entries() {
    return this.cuts.slice(1).flatMap((cut, i) => {
      const length = cut - this.cuts[i];
      if (length > this.places[i + 1] - this.places[i]) return [];
      return Array.from({ length }, (_, k) => this.cuts[i] + k);
    });
  }
}
