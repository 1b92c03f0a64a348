# SPDX-License-Identifier: Apache-2.0
"""The files of deploy/kubernetes, parsed."""
import re
import tomllib
from pathlib import Path

import yaml

SOURCE = Path(__file__).resolve().parents[2]


def size_of(text: str) -> int:
    """Parses a size in GiB, in Sluice's or Kubernetes' spelling."""
    return int(re.fullmatch(r"(\d+)GiB?", text)[1]) << 30


class Manifest:
    def __init__(self, name: str) -> None:
        self.path = SOURCE / "deploy/kubernetes" / name
        self.items = list(yaml.safe_load_all(self.path.read_text()))
        kinds = {item["kind"]: item for item in self.items}
        self.services = {item["metadata"]["name"]: item for item in self.items if item["kind"] == "Service"}
        self.spec = kinds["StatefulSet"]["spec"]
        self.pod = self.spec["template"]["spec"]
        self.container = self.pod["containers"][0]
        self.volume = self.spec["volumeClaimTemplates"][0]["spec"]["resources"]["requests"]["storage"]
        self.config_text = kinds["ConfigMap"]["data"]["sluice.toml"]
        self.config = tomllib.loads(self.config_text)

    def listeners(self) -> dict[str, str]:
        """The listen addresses of sluice.toml, by dotted key."""
        keys = [("http", "address"), ("http", "metrics_address"), ("kafka_api", "address"), ("cluster", "listen")]
        return {f"{table}.{key}": self.config[table][key] for table, key in keys if table in self.config}


CLUSTER, SINGLE_NODE = Manifest("sluice.yaml"), Manifest("single-node.yaml")
