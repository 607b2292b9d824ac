"""Keeps a scoreboard up to date from its compact messages, and resumes it by its cursor."""

import json
from typing import Any, cast

from ._http import ApiError, present
from .types import StandingsView

Json = dict[str, Any]

# The server may accept the subscription later, or another gateway may.
TEMPORARY_ERRORS = {"store_unavailable", "replica_behind", "broker_unavailable", "busy", "internal"}
EMPTY_CELL = dict(numJudged=0, numPenalised=0, numPending=0, solved=False, firstToSolve=False)


class Scoreboard:
    def __init__(self, topic: Json):
        self._topic = topic
        self._cursor: str | None = None
        self._snapshot: Json = {}
        self._rows: list[Json] = []

    def subscription(self) -> str:
        payload = present({**self._topic, "compact": True, "cursor": self._cursor})
        return json.dumps({"type": "subscribe", "payload": payload})

    def receive(self, frame: str | bytes) -> StandingsView | None:
        """Returns the standings after an update. Raises `ConnectionError` to reconnect."""
        message = json.loads(frame)
        kind, update = message["type"], message["payload"]
        if kind == "resync" or update.get("code") in TEMPORARY_ERRORS:
            raise ConnectionError(kind)
        if kind == "error":
            raise ApiError(400, update)
        if kind != "standings" or update["kind"] == "own":
            return None
        if update["kind"] == "snapshot":
            self._snapshot, self._rows = update, []
        added, shifts = update.get("rows", []), update.get("shifts", [])
        gone = {*update.get("removed", []), *(row["teamId"] for row in added)}
        rows = [self._ranked(row, shifts) for row in self._rows if row["teamId"] not in gone]
        for row in added:
            rows.insert(row.pop("position") - self._snapshot["from"], self._expanded(row))
        self._rows, self._cursor = rows, update["cursor"]
        head = self._snapshot["standings"]
        return cast(StandingsView, {**head, "seq": message["seq"], "rows": list(rows)})

    def _expanded(self, row: Json) -> Json:
        results = {cell.pop("problem"): cell for cell in row.pop("cells", [])}
        row["problems"] = [
            {"problemId": it["id"], "label": it["label"], **EMPTY_CELL, **results.get(index, {})}
            for index, it in enumerate(self._snapshot["standings"]["problems"])
        ]
        return self._ranked(row, [])

    def _ranked(self, row: Json, shifts: list[Json]) -> Json:
        """Returns a copy of a row with its new ranks and medal."""
        row = shifted(row, None, shifts)
        if "groups" in row:
            row["groups"] = [shifted(group, group["name"], shifts) for group in row["groups"]]
        row.pop("medal", None)
        if "status" not in row and row.get("score", row["numSolved"]):
            last_rank = 0
            for medal in ("gold", "silver", "bronze"):
                last_rank += self._snapshot["medals"][medal]
                if row["rank"] <= last_rank:
                    row.setdefault("medal", medal)
        return row


def shifted(ranked: Json, group: str | None, shifts: list[Json]) -> Json:
    rank = ranked["rank"]
    own = (it["by"] for it in shifts if it.get("group") == group and it["from"] <= rank <= it["to"])
    return {**ranked, "rank": rank + next(own, 0)}
