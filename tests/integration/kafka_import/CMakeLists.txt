# SPDX-License-Identifier: Apache-2.0
foreach(name import import_cluster)
  sluice_python_test(KafkaImport.${name} ${name}_test.py PYTHON /usr/bin/python3)
endforeach()
