# SPDX-License-Identifier: Apache-2.0
foreach(name groups end_offset failover restore transactions transaction_edges transaction_faults)
  sluice_python_test(KafkaGroups.${name} ${name}_test.py PYTHON /usr/bin/python3)
endforeach()
