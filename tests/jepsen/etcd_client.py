"""A client of holdfast-jepsen for the workload `set`, which calls etcd's JSON gateway at port 2379."""
import base64
import http.client
import json
import os
import sys

connection = http.client.HTTPConnection(os.environ["JEPSEN_HOST"], 2379, timeout=1.5)


def ask(method, **fields):
    body = {name: base64.b64encode(text.encode()).decode() for name, text in fields.items()}
    connection.request("POST", f"/v3/kv/{method}", json.dumps(body).encode())
    response = connection.getresponse()
    reply = response.read()
    if response.status != 200:
        raise OSError(reply)
    return json.loads(reply)


for call in map(json.loads, sys.stdin):
    answer = {"type": "ok"}
    try:
        if call["f"] == "add":
            ask("put", key=f"set/{call['value']}")
        else:
            rows = ask("range", key="set/", range_end="set0").get("kvs", [])
            answer["value"] = [int(base64.b64decode(each["key"])[4:]) for each in rows]
    except (OSError, http.client.HTTPException) as error:
        connection.close()
        answer = {"type": "fail" if isinstance(error, ConnectionRefusedError) else "info", "error": str(error)}
    print(json.dumps(answer), flush=True)
