"""What was measured, and the tables of it."""
import math
import statistics
from dataclasses import dataclass, field


@dataclass
class Run:
    """One system, one kind of call, one number of clients, for some seconds."""
    system: str
    turn: int  # the number of the round
    call: str  # put or get
    clients: int
    calls: int
    failed: int
    per_second: float
    latency_ms: dict  # by percentile: "50", "90", "99" and "99.9"
    slowest_ms: float  # no pause of the cluster was longer, because calls are always under way
    server_us: float  # CPU time of all members, for each call
    client_us: float  # CPU time of the program that makes the calls, for each call
    syncs: float  # of the logs of all members, for each call
    memory_mb: float  # of all members, after the run
    others: float  # the part of the machine's CPU time that other programs took
    client: str  # the program that has made the calls

    @property
    def case(self):
        return self.call, self.clients

    @property
    def p50_ms(self):
        return self.latency_ms["50"]

    @property
    def p99_ms(self):
        return self.latency_ms["99"]


@dataclass
class Results:
    """The puts and gets with one choice of clients."""
    title: str
    about: list = field(default_factory=list)  # sentences about how it was measured, and what was checked
    pairs: list = field(default_factory=list)  # (A, B): A is to be divided by B
    runs: list = field(default_factory=list)

    def cases(self):
        return list(dict.fromkeys(run.case for run in self.runs))

    def systems(self):
        return list(dict.fromkeys(run.system for run in self.runs))

    def of(self, system, case):
        """The runs of a system, by their round."""
        return {run.turn: run for run in self.runs if run.system == system and run.case == case}

    def ratios(self, pair, case, figure):
        """How many times as much the first system has as the second one, in each round that both have finished."""
        ours, theirs = (self.of(system, case) for system in pair)
        return [getattr(run, figure) / getattr(theirs[turn], figure) for turn, run in ours.items()
                if turn in theirs and getattr(theirs[turn], figure) > 0]


def words_of(case):
    return f"{case[0]}, {case[1]:,} client{'s' if case[1] > 1 else ''}"


def spread(values, digits):
    """Such as 12.1–13.0–14.2: the lowest, the median, and the highest. A single figure if they are the same."""
    values = [value for value in values if not math.isnan(value)]
    if not values:
        return "unknown"
    parts = [f"{each:,.{digits}f}" for each in (min(values), statistics.median(values), max(values))]
    return "–".join(parts) if parts[0] != parts[2] else parts[0]


RATIOS = {"calls a second": "per_second", "p50": "p50_ms", "p99": "p99_ms", "slowest": "slowest_ms",
          "CPU of the members": "server_us"}
FIGURES = {"Calls/s": ("per_second", 0), "p50 ms": ("p50_ms", 2), "p99 ms": ("p99_ms", 2),
           "Slowest ms": ("slowest_ms", 0), "CPU µs a call": ("server_us", 0), "Client's CPU": ("client_us", 0),
           "Syncs a call": ("syncs", 3), "Memory MB": ("memory_mb", 0)}


def ratio_table(results):
    rows = [["Call", "Clients", "Compared", *RATIOS]]
    for case in results.cases():
        for pair in results.pairs:
            cells = [spread(results.ratios(pair, case, figure), 2) for figure in RATIOS.values()]
            if results.ratios(pair, case, "per_second"):
                rows.append([case[0], f"{case[1]:,}", " / ".join(pair), *cells])
    return rows


def figure_table(results):
    rows = [["Call", "Clients", "System", *FIGURES]]
    for case in results.cases():
        for system in results.systems():
            runs = results.of(system, case).values()
            cells = [spread([getattr(run, name) for run in runs], digits) for name, digits in FIGURES.values()]
            if runs:
                rows.append([case[0], f"{case[1]:,}", system, *cells])
    return rows


def markdown(rows):
    """The table as text that can be read as it is, and copied into a document."""
    widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
    lines = ["| " + " | ".join(cell.ljust(width) for cell, width in zip(row, widths)) + " |" for row in rows]
    return "\n".join([lines[0], "|" + "|".join("-" * (width + 2) for width in widths) + "|", *lines[1:]])
