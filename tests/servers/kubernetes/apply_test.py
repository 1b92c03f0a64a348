# SPDX-License-Identifier: Apache-2.0
"""Applies the manifests to a real API server, in a network namespace of its own. Needs install-server.sh."""
import os
import subprocess
import sys
import unittest

from tests.packaging.manifests import CLUSTER, SINGLE_NODE
from tests.servers.kubernetes.control_plane import ControlPlane
from tests.support.waiting import wait_for

APPLY = ("apply", "--validate=strict", "-f", "-")


class Apply(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.plane = cls.enterClassContext(ControlPlane())

    def setUp(self):
        self.namespace = self.id().rpartition(".")[2].replace("_", "-")[:63]
        self.plane.kubectl("create", "namespace", self.namespace)
        self.plane.kubectl("label", "namespace", self.namespace, *(f"pod-security.kubernetes.io/{mode}=restricted" for mode in ("enforce", "warn")))
        wait_for(lambda: self.items("serviceaccounts"), "the default service account", interval=0.5)

    def items(self, kind):
        return self.plane.items(self.namespace, kind)

    def expect_pods(self, manifest, count):
        text = manifest.path.read_text()
        self.assertEqual(self.plane.kubectl("-n", self.namespace, *APPLY, stdin=text).count(" created"), len(manifest.items))
        pods = {f"sluice-{number}" for number in range(count)}
        wait_for(lambda: set(self.items("pods")) == pods, f"{count} pods", interval=0.5)
        self.assertEqual(set(self.items("persistentvolumeclaims")), {f"data-{pod}" for pod in pods})
        # An upgrade changes no immutable field.
        self.plane.kubectl("-n", self.namespace, *APPLY, stdin=text.replace("sluice:VERSION", "sluice:NEXT"))
        self.assertRegex(self.items("statefulsets")["sluice"]["spec"]["template"]["spec"]["containers"][0]["image"], ":NEXT$")

    def test_the_single_node_gets_its_pod(self):
        self.expect_pods(SINGLE_NODE, 1)

    def test_the_cluster_gets_all_pods_before_one_is_ready(self):
        self.expect_pods(CLUSTER, 3)
        wait_for(lambda: self.items("poddisruptionbudgets")["sluice"]["status"]["expectedPods"] == 3, "the budget to find the pods", interval=0.5)
        self.assertEqual(self.items("poddisruptionbudgets")["sluice"]["status"]["desiredHealthy"], 2)

    def test_a_misspelt_field_is_refused(self):
        done = self.plane.run("-n", self.namespace, *APPLY, stdin=SINGLE_NODE.path.read_text().replace("secretName", "secret_name"))
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("secret_name", done.stderr)

    def test_a_pod_with_more_privileges_is_refused(self):
        self.plane.run("-n", self.namespace, *APPLY, stdin=SINGLE_NODE.path.read_text().replace("Escalation: false", "Escalation: true"))
        wait_for(lambda: any("violates PodSecurity" in event["message"] for event in self.items("events").values()), "the refusal", interval=0.5)
        self.assertEqual(self.items("pods"), {})


if __name__ == "__main__":
    if "SLUICE_TEST_OWN_NETWORK" not in os.environ:
        os.execvpe("unshare", ["unshare", "--map-root-user", "--net", *sys.orig_argv], {**os.environ, "SLUICE_TEST_OWN_NETWORK": "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    unittest.main(verbosity=2)
