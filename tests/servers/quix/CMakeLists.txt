# SPDX-License-Identifier: Apache-2.0
sluice_python_test(KafkaClients.quix state_test.py PYTHON /usr/bin/python3)
