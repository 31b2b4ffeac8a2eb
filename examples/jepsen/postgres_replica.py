#!/usr/bin/env python3
"""PostgreSQL with replicas, as `postgres_replica.py node` and `… client [LEVEL]`, for the workload `append`."""
import json
import os
import sys
from glob import glob
from subprocess import PIPE, STDOUT, Popen

os.environ["PATH"] = ":".join([os.environ["PATH"], *glob("/usr/lib/postgresql/*/bin")])  # where Debian has it
os.environ.update(PGHOST=os.environ["JEPSEN_HOSTS"].split(",")[0], PGPORT="5432", PGUSER="test", PGDATABASE="postgres")
# The first node is the primary. Each commit waits for one replica.
NODE = """cd "$JEPSEN_DIR"
until [ -d data ]; do
  rm -rf new
  if [ $JEPSEN_MEMBER = 1 ]; then
    initdb --no-sync -U test new || exit
    echo 'host all,replication test samenet trust' >new/pg_hba.conf
    echo 'create table lists (key int primary key, list jsonb)' | postgres --single -D new postgres && mv new data
  else pg_basebackup --no-sync -c fast -R -D new && mv new data || sleep 0.2; fi
done
exec postgres -D data -h $JEPSEN_HOST -k '' -c 'synchronous_standby_names=*' -c deadlock_timeout=20ms \\
  -c wal_retrieve_retry_interval=200ms"""
READ = "select coalesce((select list from lists where key = {0}), '[]');"
APPEND = "insert into lists values ({0}, '[{1}]') on conflict (key) do update set list = lists.list || excluded.list;"

if sys.argv[1] == "node":
    os.execvp("sh", ["sh", "-c", NODE])
level = " ".join(sys.argv[2:]) or "serializable"
psql = Popen(["psql", "-XAtq", "-v", "VERBOSITY=sqlstate"],
             stdin=PIPE, stdout=PIPE, stderr=STDOUT, text=True, bufsize=1)
assert psql.stdin and psql.stdout
for call in map(json.loads, sys.stdin):
    parts = call["value"]
    statements = "".join((READ if kind == "r" else APPEND).format(key, value) for kind, key, value in parts)
    psql.stdin.write(f"begin isolation level {level}; {statements} commit;\n\\echo done\n")
    rows: list[str] = []
    while (row := psql.stdout.readline()) != "done\n":
        rows.append(row or sys.exit("".join(rows)))  # the tester records `info`, and starts another client
    errors = [row.split()[-1] for row in rows if not row.startswith("[")]
    answer: dict[str, object]
    if errors:  # class 40 is a transaction that was rolled back
        answer = {"type": "fail" if errors[0].startswith("40") else "info", "error": errors[0]}
    else:
        answer = {"type": "ok", "value": [["r", each[1], json.loads(rows.pop(0))] if each[0] == "r" else each
                                          for each in parts]}
    print(json.dumps(answer), flush=True)
