# SPDX-License-Identifier: Apache-2.0
foreach(name IN ITEMS guards outbox retry row_retry sinks)
  sluice_python_test(Debezium.${name} ${name}_test.py PYTHON /usr/bin/python3)
endforeach()
