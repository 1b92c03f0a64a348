# SPDX-License-Identifier: Apache-2.0
"""Checks the Kubernetes files and the image recipes without running them. Needs tests/servers/kubernetes/install.sh."""
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.packaging.manifests import CLUSTER, SINGLE_NODE, SOURCE

VALIDATOR = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/kubernetes-validate/bin/kubernetes-validate"
MANIFESTS = (CLUSTER, SINGLE_NODE)


def validate(*files):
    return subprocess.run([VALIDATOR, "--strict", *files], capture_output=True, text=True, timeout=300, check=False)


class Kubernetes(unittest.TestCase):
    def test_every_object_matches_its_schema(self):
        result = validate(*(manifest.path for manifest in MANIFESTS))
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        self.assertEqual(result.stdout.count("passed for resource"), sum(len(manifest.items) for manifest in MANIFESTS), result.stdout)

    def test_the_validator_rejects_a_misspelt_field(self):
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            file.write(SINGLE_NODE.path.read_text().replace("secretName", "secret_name"))
            file.flush()
            result = validate(file.name)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("secret_name", result.stdout + result.stderr)

    def test_the_services_select_the_pods_and_cover_their_listeners(self):
        for manifest in MANIFESTS:
            ports = {port["name"]: port["containerPort"] for port in manifest.container["ports"]}
            specs = [service["spec"] for service in manifest.services.values()]
            self.assertEqual({(port["name"], port["port"]) for spec in specs for port in spec["ports"]}, set(ports.items()))
            self.assertEqual(set(manifest.listeners().values()), {f"0.0.0.0:{port}" for name, port in ports.items() if name != "webhooks"})
            for spec in specs:
                self.assertEqual(spec["selector"], manifest.spec["template"]["metadata"]["labels"])
            self.assertEqual(manifest.services[manifest.spec["serviceName"]]["spec"]["clusterIP"], "None")

    def test_jobs_keep_their_own_retention(self):
        for manifest in MANIFESTS:
            self.assertNotIn("defaults", manifest.config)

    def test_both_forms_have_the_same_mounts_and_restrictions(self):
        for key in ("volumes", "securityContext"):
            self.assertEqual(CLUSTER.pod[key], SINGLE_NODE.pod[key])
        for key in ("volumeMounts", "securityContext"):
            self.assertEqual(CLUSTER.container[key], SINGLE_NODE.container[key])
        self.assertEqual({mount["name"] for mount in CLUSTER.container["volumeMounts"]}, {"data", *(item["name"] for item in CLUSTER.pod["volumes"])})


class Recipes(unittest.TestCase):
    def test_sources_and_sinks_have_the_same_recipe(self):
        """image_test.py builds one project in each language."""
        for name in ("Dockerfile", ".dockerignore", "python/Dockerfile", "python/.dockerignore"):
            source, sink = ((SOURCE / f"templates/{kind}_template" / name).read_text() for kind in ("source", "sink"))
            self.assertEqual(source.replace("source_template", "sink_template"), sink)

    def test_the_images_and_the_pods_have_one_user(self):
        for recipe in ("deploy/container", "templates/sink_template", "templates/sink_template/python"):
            user = re.findall(r"(?m)^USER (.*)", (SOURCE / recipe / "Dockerfile").read_text())[-1]
            self.assertEqual(user, "{runAsUser}:{runAsGroup}".format(**CLUSTER.pod["securityContext"]), recipe)


if __name__ == "__main__":
    unittest.main()
