"""Replays an editing trace in Loro or Yjs: editing_trace.py loro|yjs FILE. Prints the CPU seconds and the encoded size in bytes."""

import gzip
import json
import sys
import time

library, path = sys.argv[1:]
trace = json.load((gzip.open if path.endswith(".gz") else open)(path, "rb"))
edits = [patch for transaction in trace["txns"] for patch in transaction["patches"]]
if library == "loro":
    import loro

    document = loro.LoroDoc()
    text = document.get_text("text")
    start = time.process_time()
    for index, removed, inserted in edits:
        if removed:
            text.delete(index, removed)
        if inserted:
            text.insert(index, inserted)
    document.commit()
    seconds, content = time.process_time() - start, text.to_string()
    # Like Faultline's state, and unlike a full snapshot, this has no history.
    size = len(document.export(loro.ExportMode.ShallowSnapshot(document.oplog_frontiers)))
else:
    import pycrdt

    document = pycrdt.Doc()
    text = document.get("text", type=pycrdt.Text)
    start = time.process_time()
    # Each edit is a transaction. Yjs merges adjacent characters when a transaction ends, and is much slower
    # otherwise.
    for index, removed, inserted in edits:
        if removed:
            del text[index : index + removed]
        if inserted:
            text.insert(index, inserted)
    seconds, content, size = time.process_time() - start, str(text), len(document.get_update())
assert content == trace["endContent"], "the text differs from the trace's"
print(seconds, size)
