# SPDX-License-Identifier: Apache-2.0
"""Runs the pods of deploy/kubernetes as processes, and checks the alerts and the dashboard against them. Usage: deploy_test.py BUILD"""
import base64
import json
import os
import re
import shlex
import shutil
import time

import yaml

from tests.packaging.manifests import CLUSTER, SINGLE_NODE, size_of
from tests.packaging.private_root import BUILD, SOURCE, PrivateRootTest, connector, main
from tests.support.certificates import write_certificate

RULES = yaml.safe_load((SOURCE / "deploy/prometheus/alerts.yml").read_text())["groups"][0]["rules"]
DASHBOARD = json.loads((SOURCE / "deploy/grafana/dashboard.json").read_text())
PANEL_QUERIES = [target["expr"] for panel in DASHBOARD["panels"] for target in panel["targets"]]
PODS = {f"sluice-{index}": f"127.0.1.{index + 1}" for index in range(CLUSTER.spec["replicas"])}
API_KEY, HOOK_SECRET = "an-api-key-for-the-tests", "a-webhook-secret"
CERTIFICATE = "/etc/sluice-tls/tls.crt"
HOOK = 'address = "${env:TEST_ADDRESS}"\nport = 8088\nsecret = "${file:/etc/sluice-secrets/hook}"'


class Pods(PrivateRootTest):
    """Each Service resolves to the first pod. The namespace is `shop`."""

    def deploy(self, manifest, connectors, config):
        self.manifest, self.container = manifest, manifest.container
        self.install(*BUILD.glob("packages/sluice_*.deb"))
        hosts = [f"{address} {pod}.sluice {pod}.sluice.shop.svc" for pod, address in PODS.items()]
        hosts += [f"{PODS['sluice-0']} {name}.shop.svc" for name in manifest.services]
        self.shell("rm -f /etc/hosts; printf '" + "\\n".join(hosts) + "\\n' >/etc/hosts")
        cert, key = self.scratch / "tls.crt", self.scratch / "tls.key"
        write_certificate(cert, key, "sluice", hosts="DNS:sluice-api.shop.svc,DNS:sluice-kafka.shop.svc,DNS:*.sluice.shop.svc")
        self.mount("config", {"sluice.toml": config})
        self.mount("connectors", connectors)
        self.mount("tls", {"tls.crt": cert.read_text(), "tls.key": key.read_text()})
        self.mount("api-keys", {"admin": API_KEY})
        self.mount("secrets", {"hook": HOOK_SECRET})

    def mount(self, volume, files):
        """Lays the files out as the kubelet does: as links into a hidden directory, with root as the owner and the pod's fsGroup."""
        directory = self.root / next(mount["mountPath"][1:] for mount in self.container["volumeMounts"] if mount["name"] == volume)
        mode = next(item.get("secret", {}).get("defaultMode", 0o644) for item in self.manifest.pod["volumes"] if item["name"] == volume)
        (directory / "..data").mkdir(parents=True)
        for name, text in files.items():
            (directory / "..data" / name).write_text(text)
            (directory / "..data" / name).chmod(mode)
            shutil.chown(directory / "..data" / name, group=int(self.shell("id -g sluice")))
            (directory / name).unlink(missing_ok=True)
            (directory / name).symlink_to(f"..data/{name}")

    def start_pod(self, pod, **environment):
        self.shell(f"install -d -m 2775 -g sluice /run/{pod}; mkdir -p /run/{pod}/lost+found")
        mounts = f'mount --bind "$0/run/{pod}" "$0/var/lib/sluice"; mount -t tmpfs tmpfs "$0/dev/shm"; mount -o remount,bind,ro "$0"; exec "$@"'
        command = self.command(f"cd {self.container['workingDir']}; exec {shlex.join(self.container['command'])}", "sluice")
        environment |= {"NAMESPACE": "shop"}
        if self.manifest is CLUSTER:
            environment |= {"SLUICE__CLUSTER__NODE": pod, "CLUSTER_SECRET": "a secret for the tests"}
        self.assertLessEqual(environment.keys(), {variable["name"] for variable in self.container["env"]})
        if self.manifest is CLUSTER:
            # These pods share one network namespace, so they cannot listen on 0.0.0.0.
            environment |= {f"SLUICE__{key.replace('.', '__').upper()}": address.replace("0.0.0.0", PODS[pod])
                            for key, address in self.manifest.listeners().items()}
        return self.spawn(["unshare", "--mount", "sh", "-ec", mounts, self.root, *command], TEST_ADDRESS=PODS[pod], **environment)

    def cli(self, pod, arguments):
        return self.attempt(f"sluice {arguments} --server unix:/run/{pod}/sluice.sock")

    def get(self, pod, path):
        return self.attempt(f"curl --silent --fail http://{PODS[pod]}:9464{path}")

    def wait_for_probes(self, pod):
        for probe in ("livenessProbe", "readinessProbe"):
            self.wait_for(lambda probe=probe: self.get(pod, self.container[probe]["httpGet"]["path"]).returncode == 0)

    def address(self, service):
        return f"{service}.shop.svc:{self.manifest.services[service]['spec']['ports'][0]['port']}"

    def assert_services_work_and_need_credentials(self, brokers):
        curl = f"curl --silent --output /dev/null --write-out '%{{http_code}}' --cacert {CERTIFICATE}"
        topics = f"{curl} https://{self.address('sluice-api')}/api/v1/topics"
        self.assertEqual([self.shell(topics), self.shell(f"{topics} -H 'Authorization: Bearer {API_KEY}'")], ["401", "200"])

        hook = f"{curl} http://{self.address('sluice-webhooks')}/ --data hello"
        self.wait_for(lambda: self.attempt(hook).stdout == "403")
        self.wait_for(lambda: self.attempt(f"{hook} -H 'Authorization: {HOOK_SECRET}'").stdout == "200")

        kcat = (f"kcat -b {self.address('sluice-kafka')} -X ssl.ca.location={CERTIFICATE} -X ssl.endpoint.identification.algorithm=https "
                "-X security.protocol=SASL_SSL -X sasl.mechanism=PLAIN -X sasl.username=admin -X sasl.password=")
        self.assertIn("SASL authentication error", self.attempt(f"{kcat}not-the-right-api-key -L -m 3").stderr)
        self.assertEqual(sorted(re.findall(r"broker \d+ at (\S+)", self.shell(f"{kcat}{API_KEY} -L -m 60"))), brokers)
        self.assertEqual(self.shell(f"{kcat}{API_KEY} -C -t job.hooks -c 1"), "hello\n")


def hook_connector(top=""):
    return top + connector("hook", "webhook_source", HOOK).replace('"lines"', '"hooks"')


class SingleNode(Pods):
    def test_the_services_work(self):
        self.deploy(SINGLE_NODE, {"hook.toml": hook_connector()}, SINGLE_NODE.config_text)
        pod = self.start_pod("sluice-0")
        self.wait_for_probes("sluice-0")
        self.assert_services_work_and_need_credentials(["sluice-kafka.shop.svc:9092"])
        self.stop(pod)

    def test_the_key_file_encrypts_the_secrets_of_definitions(self):
        self.deploy(SINGLE_NODE, {}, re.sub(r"(?m)^# (\[secrets\]|key_file =)", r"\1", SINGLE_NODE.config_text))
        self.mount("key-file", {"key": base64.b64encode(os.urandom(32)).decode() + "\n"})
        pod = self.start_pod("sluice-0")
        self.wait_for_probes("sluice-0")
        (self.root / "tmp/hook.toml").write_text(connector("hook", "webhook_source", f'port = 8088\nsecret = "{HOOK_SECRET}"'))
        self.shell("sluice connector create /tmp/hook.toml --server unix:/run/sluice-0/sluice.sock")
        self.stop(pod)
        self.assertEqual(self.attempt(f"grep -r {HOOK_SECRET} /run/sluice-0").returncode, 1)
        self.start_pod("sluice-0")
        self.wait_for(lambda: self.attempt(f"curl --fail http://127.0.0.1:8088/ --data hello -H 'Authorization: {HOOK_SECRET}'").returncode == 0)

    def test_a_source_is_paused_before_it_fills_the_volume(self):
        """The volume is divided by 1024. The source has twice as much to write."""
        volume = size_of(SINGLE_NODE.volume) // 1024
        count = 2 * volume // 8192
        source = connector("fill", "random_source", f'count = {count}\nrate = 0\npayload_min = "8KiB"\npayload_max = "8KiB"')
        source = "batching.max_records = 16\n" + source.replace("[plugin_config]", 'partitions = 8\ncompression = "none"\n[plugin_config]')
        self.deploy(SINGLE_NODE, {"fill.toml": source}, SINGLE_NODE.config_text)
        self.shell(f"mkdir /run/sluice-0; mount -t tmpfs -o size={volume} tmpfs /run/sluice-0")
        self.start_pod("sluice-0")
        self.wait_for(lambda: 'code="pipeline.disk_budget"' in self.get("sluice-0", "/metrics").stdout)
        self.assertIn("\nsluice_storage_low 0\n", self.get("sluice-0", "/metrics").stdout)
        self.assertGreater(int(self.shell("du --summarize --block-size=1 /run/sluice-0").split()[0]), volume // 2)


class ThreeNodes(Pods):
    def metrics(self):
        return "".join(self.get(pod, "/metrics").stdout for pod in PODS)

    def wait_until_serving(self):
        for pod in PODS:
            self.wait_for_probes(pod)
            self.wait_for(lambda pod=pod: self.cli(pod, "cluster status").returncode == 0)
            self.wait_for(lambda pod=pod: len(self.cli(pod, "consume job/lines").stdout.splitlines()) == 100)

    def assert_queries_use_exported_metrics(self):
        self.wait_for(lambda: 'outcome="delivered"' in self.metrics())
        self.wait_for(lambda: self.cli("sluice-0", "group reset readers --topic job/lines --offset earliest --yes").returncode == 0)
        self.wait_for(lambda: 'group="readers"' in self.metrics())
        exported = {"sluice_backend_up": {("instance", "")}}  # only on the Kafka back end, where Compat.kafka_surface checks it
        # This job has no conditions and no tables. Prometheus.connectors queries both metrics.
        exported["sluice_connector_conditions"] = {("instance", ""), ("connector", ""), ("code", "pipeline.disk_budget"), ("severity", "warning")}
        exported["sluice_connector_resource_conditions"] = {*exported["sluice_connector_conditions"], ("severity", "error")}
        exported["sluice_connector_tables"] = {("instance", ""), ("connector", ""), ("state", "")}
        for name, labels in re.findall(r"(?m)^(sluice_\w+)(\{.*\})?", self.metrics()):
            exported.setdefault(name, {("instance", "")}).update(re.findall(r'(\w+)="(.*?)"', labels))
        for query in [*PANEL_QUERIES, *(rule["expr"] for rule in RULES), *(variable["query"] for variable in DASHBOARD["templating"]["list"])]:
            grouping = re.findall(r"\w+", " ".join(re.findall(r"by \((.*?)\)", query)))
            for name, selector in re.findall(r"(sluice_\w+)(\{.*?\})?", query):
                self.assertIn(name, exported.keys(), query)
                matchers = re.findall(r'(\w+)[=!~]+"(.*?)"', selector)
                self.assertLessEqual({*grouping, *dict(matchers)}, dict(exported[name]).keys(), query)
                constants = {(label, value) for label, values in matchers for value in values.split("|") if not value.startswith("$")}
                self.assertLessEqual(constants, exported[name], query)

    def test_pods_form_a_cluster_export_the_monitored_metrics_and_replace_a_lost_volume(self):
        connectors = {"numbers.toml": connector("numbers", "random_source", "count = 100\nrate = 0"), "drain.toml": connector("drain", "null_sink"),
                      "hook.toml": hook_connector('node = "*"\n')}
        self.deploy(CLUSTER, connectors, CLUSTER.config_text)
        processes = {pod: self.start_pod(pod, BOOTSTRAP_UNTIL=str(int(time.time()) + 1800)) for pod in PODS}
        self.wait_until_serving()
        self.assert_services_work_and_need_credentials([f"{pod}.sluice.shop.svc:9092" for pod in PODS])
        self.assert_queries_use_exported_metrics()

        self.stop(processes["sluice-0"])
        self.shell("rm -r /run/sluice-0")
        self.start_pod("sluice-0", BOOTSTRAP_UNTIL="1")
        self.wait_until_serving()

        self.stop(processes["sluice-1"])
        self.start_pod("sluice-1")
        self.wait_until_serving()


if __name__ == "__main__":
    main()
