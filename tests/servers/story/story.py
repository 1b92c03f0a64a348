# SPDX-License-Identifier: Apache-2.0
"""The changes that every connector plays, and the questions that its destination must answer afterwards."""
import time
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta, timezone
from decimal import Decimal

# The offset makes a time that is stored as text compare wrongly. InfluxDB's source reads a point only some time after it is due.
START = datetime.fromtimestamp(time.time() // 10 * 10 - 300, timezone(timedelta(hours=2)))
UPDATED, DELETED, SHORTENED = 1, 2, 3


def item(key, zip_code, price, seconds, **further):
    return {"id": key, "zip": zip_code, "price": price, "sold_at": START + timedelta(seconds=seconds), **further}


@dataclass(frozen=True)
class Act:
    inserts: list
    updates: list = field(default_factory=list)  # whole items
    deletes: list = field(default_factory=list)  # IDs


# All values of the first act look like integers. The deleted item adds nothing to the sum, so each fault has its own question.
FIRST = Act([item(7, "60311", 10, -6 * 86400, note="last week"), item(UPDATED, "10115", 10, 0, note="gift"),
             item(DELETED, "80331", 0, 20, note="cancelled"), item(SHORTENED, "20095", 10, 45, note="fragile")])
SECOND = Act(inserts=[item(4, "01067", 19.99, 60, note="tied"), item(5, "70173", 10, 60, note="tied"), item(6, "90402", 10, 41, note="late")],
             updates=[item(UPDATED, "50667", 10, 0, note="gift"), item(SHORTENED, "20095", 10, 45)],
             deletes=[DELETED])
ACTS = (FIRST, SECOND)


def kept(ids):
    return sorted(key for key in map(int, ids) if key != DELETED)


def later(judge, **offset):
    return kept(judge.filter("greater", "sold_at", START + timedelta(**offset)))


# Each question, and its answer for a source that has played all of the story.
QUESTIONS = {
    "count": (lambda judge: kept(judge.sort("id")), [1, 3, 4, 5, 6, 7]),
    "update": (lambda judge: [kept(judge.filter("equal", "zip", code)) for code in ("10115", "50667")], [[], [UPDATED]]),
    "removal": (lambda judge: kept(judge.filter("null", "note", None)), [SHORTENED]),
    "delete": (lambda judge: DELETED in map(int, judge.sort("id")), False),
    "sum": (lambda judge: round(Decimal(str(judge.aggregate("sum", "price"))), 4), Decimal("69.99")),
    "time": (lambda judge: [later(judge, days=-1), later(judge, seconds=50)], [[1, 3, 4, 5, 6], [4, 5]]),
    "text": (lambda judge: [kept(judge.filter("equal", "zip", code)) for code in ("01067", "1067")], [[4], []]),
}
EDITS = {"update", "removal", "delete"}

# A backlog of two access logs with one request each, by its ID. Midnight is also the time that a dated directory gives.
MIDNIGHT = START.astimezone(UTC).replace(hour=0, minute=0, second=0)
BACKLOG = {1: MIDNIGHT - timedelta(days=3), 2: MIDNIGHT - timedelta(days=2)}
