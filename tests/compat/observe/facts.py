# SPDX-License-Identifier: Apache-2.0
"""Facts about a build, grouped by subject, and their comparison with a pin file.

A line of a pin file is a subject, a tab, and the subject's facts separated by spaces.
"""
import collections
import json
import re

JSON_TYPES = {bool: "bool", int: "number", float: "number", str: "string", list: "array", dict: "object"}
# The keys below these fields are data, or come and go. The plugin, configuration and OpenAPI pins cover them.
OPAQUE = (".config_schema", ".definition", ".health_cause", ".job.examples", ".job.defaults")
# In a cluster, an election or a rebalance can fill or empty these fields at any moment.
TRANSIENT = re.compile(r"\.(last_error|problems?|conditions|waiting|standby|plugin_metrics|partitions|source|splits|topics)[.\[]")


def json_fields(value, path=""):
    """Yields `path:type` for each value; a null, or a value that can be null at any moment, yields only its path."""
    if path:
        yield path if value is None or path.endswith(("_at", ".health_cause")) else f"{path}:{JSON_TYPES[type(value)]}"
    if isinstance(value, dict) and not path.endswith(OPAQUE):
        for name, child in value.items():
            yield from json_fields(child, f"{path}.{'*' if path.endswith('.replicas') else name}")
    elif isinstance(value, list):
        for child in value:
            yield from json_fields(child, f"{path}[]")


def json_documents(text):
    while text := text.lstrip():
        document, end = json.JSONDecoder().raw_decode(text)
        yield document
        text = text[end:]


def word(value):
    """A JSON value as part of a fact, which cannot contain a space."""
    return json.dumps(value, separators=(",", ":"), sort_keys=True).replace(" ", "\\u0020")


class Facts(collections.defaultdict):
    def __init__(self):
        super().__init__(set)

    @classmethod
    def parse(cls, lines):
        facts = cls()
        for line in lines:
            subject, words = line.split("\t")
            facts[subject].update(words.split())
        return facts

    def note_json(self, subject, outcome, text):
        self[subject] |= {outcome, *(field for document in json_documents(text) for field in json_fields(document))}

    def note_field_names(self, subject, document):
        """Records the fields that do not depend on the moment of the request, without their types."""
        self[subject] |= {field.partition(":")[0] for field in json_fields(document) if not TRANSIENT.search(field)}

    def note_metrics(self, text, prefixes=("sluice_",)):
        for name, kind in re.findall(r"^# TYPE (\w+) (\w+)$", text, re.MULTILINE):
            if name.startswith(prefixes):
                self[f"metric: {name}"].add(f"type={kind}")
        for name, labels in re.findall(r"^(\w+)\{(.*)\}", text, re.MULTILINE):
            if name.startswith(prefixes):
                for label, value in re.findall(r'(\w+)="([^"]*)"', labels):
                    self[f"metric: {name}"].add(f"{label}={value}" if label in ("state", "outcome", "name", "health", "stage") else label)

    def lines(self):
        return [f"{subject}\t{' '.join(sorted(facts))}" for subject, facts in sorted(self.items())]

    def missing(self, pinned_lines):
        """Returns `subject: fact` for each pinned fact that was not observed."""
        found = []
        for line in pinned_lines:
            subject, pinned = line.split("\t")
            observed = self.get(subject, set())
            # A field pinned without a type was null, and may have any value.
            present = observed | {fact.partition(":")[0] for fact in observed}
            found += [f"{subject}: {fact}" for fact in pinned.split() if fact not in present]
        return found
