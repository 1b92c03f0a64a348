# SPDX-License-Identifier: Apache-2.0
sluice_python_test(KafkaClients.tools clients_test.py PYTHON /usr/bin/python3)
sluice_python_test(KafkaClients.admin_calls admin_calls_test.py PYTHON /usr/bin/python3)
sluice_python_test(KafkaClients.move move_test.py PYTHON /usr/bin/python3)
sluice_python_test(KafkaClients.differential differential_test.py PYTHON /usr/bin/python3)
sluice_python_test(KafkaClients.import import_test.py PYTHON /usr/bin/python3)
sluice_python_test(KafkaClients.streams exactly_once_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} -k streams)
sluice_python_test(KafkaClients.flink exactly_once_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} -k flink)
