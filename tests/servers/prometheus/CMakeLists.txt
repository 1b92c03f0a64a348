# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Prometheus.rules rules_test.py)
sluice_python_test(Prometheus.connectors connectors_test.py)
sluice_python_test(Prometheus.full_disk full_disk_test.py WRAPPER unshare --map-root-user --mount)
sluice_python_test(Prometheus.resources resources_test.py)
