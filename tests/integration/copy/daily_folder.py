# SPDX-License-Identifier: Apache-2.0
"""A folder of daily files that changes at random, and the rows that a fresh load of it must give."""
import gzip
import itertools
import json


class ChangingFolder:
    def __init__(self, root, generator):
        self.root, self.generator = root, generator
        self.values = (f"v{number}x" for number in itertools.count())
        self.days = generator.sample(range(5, 25), 20)  # in the order of their arrival
        self.files = {}  # the path and the rows of each day
        root.mkdir()
        self.arrive()
        self.arrive()

    def changes(self):
        """Makes each change, and then yields its name."""
        steps = [["arrive"], ["arrive"], ["edit"], ["edit"], ["rename", "edit"], ["grow"], ["empty"], ["begin_upload", "finish_upload"],
                 ["cut_row", "finish_row"]]
        self.generator.shuffle(steps)
        for name in itertools.chain.from_iterable(steps):
            getattr(self, name)()
            yield name

    def rows(self, upserts):
        rows = [row for _, (_, own) in sorted(self.files.items()) for row in own]
        return sorted(f"{key}|{value}" for key, value in (dict(rows).items() if upserts else rows))

    def new_rows(self):
        return [(key, next(self.values)) for key in self.generator.sample(range(400), self.generator.randrange(2, 300))]

    @staticmethod
    def content(path, rows, has_header=True):
        if path.suffix == ".jsonl":
            return "".join(json.dumps({"id": key, "v": value}) + "\n" for key, value in rows).encode()
        text = ("id,v\n" * has_header + "".join(f"{key},{value}\n" for key, value in rows)).encode()
        return gzip.compress(text) if path.suffix == ".gz" else text

    def store(self, day, path, rows):
        """Writes the file in place, or replaces it by a rename."""
        written = self.generator.choice([path, self.root / ".saving"])
        written.write_bytes(self.content(path, rows))
        written.rename(path)
        self.files[day] = path, rows

    def new_day(self, extensions=("csv", "csv.gz", "jsonl")):
        day = self.days.pop()
        return day, self.root / f"day-{day}.{self.generator.choice(extensions)}"

    def filled_day(self):
        day = self.generator.choice([day for day, (_, rows) in self.files.items() if rows])
        return day, *self.files[day]

    def arrive(self):
        self.store(*self.new_day(), self.new_rows())

    def edit(self):
        day, path, rows = self.filled_day()
        kept = [row for row in rows[1:] if self.generator.random() < 0.8]
        self.store(day, path, [(rows[0][0], next(self.values)), *kept, *self.new_rows()[:2]])

    def empty(self):
        day, path, _ = self.filled_day()
        self.store(day, path, [])

    def grow(self):
        day, path, rows = self.filled_day()
        more = self.new_rows()
        with path.open("ab") as file:
            file.write(self.content(path, more, has_header=False))
        self.files[day] = path, rows + more

    def rename(self):
        for day, (path, rows) in self.files.items():
            self.files[day] = path.rename(path.with_name(path.name.replace(".", "-checked.", 1))), rows

    def begin_upload(self):
        day, path = self.new_day()
        rows = self.new_rows()
        content = self.content(path, rows)
        temporary = path.with_name(path.name + self.generator.choice([".part", ".filepart", ".crdownload", ".tmp"]))
        temporary.write_bytes(content[:self.generator.randrange(1, len(content))])
        self.unfinished = day, path, rows, temporary

    def finish_upload(self):
        day, path, rows, temporary = self.unfinished
        temporary.write_bytes(self.content(path, rows))
        self.files[day] = temporary.rename(path), rows

    def cut_row(self):
        """An upload under the file's own name is interrupted within a value."""
        day, path = self.new_day(["csv"])
        rows = self.new_rows()
        path.write_bytes(self.content(path, rows)[:-2])
        self.files[day] = path, [*rows[:-1], (rows[-1][0], rows[-1][1][:-1])]
        self.unfinished = day, path, rows, path

    finish_row = finish_upload
