# SPDX-License-Identifier: Apache-2.0
sluice_python_test(KafkaClients.tools clients_test.py PYTHON /usr/bin/python3)
set_tests_properties(KafkaClients.tools PROPERTIES LABELS servers TIMEOUT 900)
